#include "coord/recipe/chosen_children.hpp"

#include "coord/proto/path.hpp"

#include <algorithm>
#include <iterator>

namespace coord {

bool ChosenChildren::can_exist(std::string_view child) {
    return !child.empty() && child.size() <= name_bytes_max &&
           child.find('/') == std::string_view::npos && is_valid_path("/" + std::string(child));
}

bool ChosenChildren::choose(std::string_view child) {
    return !is_followed(child) && wanted_.emplace(child).second;
}

bool ChosenChildren::drop(std::string_view child) {
    const std::string name(child);
    return wanted_.erase(name) + reading_.erase(name) + read_.erase(name) > 0;
}

std::vector<std::string> ChosenChildren::begin_reading() {
    std::vector<std::string> children;
    std::copy_if(wanted_.begin(), wanted_.end(), std::back_inserter(children), can_exist);
    reading_.merge(wanted_);
    return children;
}

std::vector<std::string> ChosenChildren::end_reading() {
    std::vector<std::string> children(reading_.begin(), reading_.end());
    read_.merge(reading_);
    return children;
}

std::vector<std::string> ChosenChildren::followed() const {
    std::vector<std::string> children;
    for (const auto* names : {&read_, &reading_})
        std::copy_if(names->begin(), names->end(), std::back_inserter(children), can_exist);
    return children;
}

}  // namespace coord
