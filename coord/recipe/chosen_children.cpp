#include "coord/recipe/chosen_children.hpp"

#include "coord/proto/feed.hpp"
#include "coord/proto/path.hpp"

#include <algorithm>
#include <iterator>

namespace coord {

bool ChosenChildren::can_exist(std::string_view child) const {
    if (has_prefixes_ && prefix_in(child)) return child.size() <= name_bytes_max;
    return !child.empty() && child.size() <= name_bytes_max &&
           child.find('/') == std::string_view::npos && is_valid_path("/" + std::string(child));
}

bool ChosenChildren::choose(std::string_view child) {
    if (prefix_in(child) && can_exist(child)) prefix_lengths_.insert(child.size() - 1);
    return !is_followed(child) && wanted_.emplace(child).second;
}

bool ChosenChildren::covers(std::string_view child) const {
    const auto has_prefix = [&](std::size_t length) {
        return is_followed(any_with_prefix(child.substr(0, length)));
    };
    return is_followed(child) || std::any_of(prefix_lengths_.begin(),
                                             prefix_lengths_.upper_bound(child.size()),
                                             has_prefix);
}

std::vector<std::string> ChosenChildren::those_that_can_exist(const Names& names) const {
    std::vector<std::string> children;
    std::ranges::copy_if(
        names, std::back_inserter(children), [this](const auto& name) { return can_exist(name); });
    return children;
}

bool ChosenChildren::drop(std::string_view child) {
    const std::string name(child);
    return wanted_.erase(name) + reading_.erase(name) + read_.erase(name) > 0;
}

std::vector<std::string> ChosenChildren::begin_reading() {
    auto children = those_that_can_exist(wanted_);
    reading_.merge(wanted_);
    return children;
}

std::vector<std::string> ChosenChildren::end_reading() {
    std::vector<std::string> children(reading_.begin(), reading_.end());
    read_.merge(reading_);
    return children;
}

std::vector<std::string> ChosenChildren::followed() const {
    auto children = those_that_can_exist(read_);
    std::ranges::move(those_that_can_exist(reading_), std::back_inserter(children));
    return children;
}

}  // namespace coord
