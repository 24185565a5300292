#include "agent/discovery/catalog/name_list.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>

namespace agent::catalog {

NameList::NameList(std::vector<std::string_view> names) {
    std::sort(names.begin(), names.end(), AnyCaseOrder());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    std::size_t bytes = 0;
    for (const auto name : names) bytes += name.size();
    text_.reserve(bytes);
    ends_.reserve(names.size());
    for (const auto name : names) append(name);
}

void NameList::append(std::string_view name) {
    text_ += name;
    ends_.push_back(static_cast<std::uint32_t>(text_.size()));
}

NameList NameList::with(const Changes& changes) const {
    const ByAnyCase<bool> ordered(changes.begin(), changes.end());
    std::size_t bytes = text_.size();
    for (const auto& [name, is_in] : changes) bytes += name.size();
    NameList next;
    next.text_.reserve(bytes);
    next.ends_.reserve(size() + changes.size());
    std::size_t copied = 0;
    for (const auto& [name, is_in] : ordered) {
        auto place = find_first(name);
        while (place < size() && AnyCaseOrder()(at(place), name)) ++place;
        for (; copied < place; ++copied) next.append(at(copied));
        if (place < size() && at(place) == name) ++copied;
        if (is_in) next.append(name);
    }
    for (; copied < size(); ++copied) next.append(at(copied));
    return next;
}

std::string_view NameList::at(std::size_t index) const {
    const std::size_t begin = index == 0 ? 0 : ends_[index - 1];
    return std::string_view(text_).substr(begin, ends_[index] - begin);
}

std::size_t NameList::find_first(std::string_view name) const {
    const auto is_before = [&](const std::uint32_t& end) {
        return AnyCaseOrder()(at(static_cast<std::size_t>(&end - ends_.data())), AnyCase{name});
    };
    return static_cast<std::size_t>(std::partition_point(ends_.begin(), ends_.end(), is_before) -
                                    ends_.begin());
}

bool NameList::contains(std::string_view name) const {
    for (auto i = find_first(name); i < size() && is_same_name(at(i), name); ++i)
        if (at(i) == name) return true;
    return false;
}

bool NameList::contains_any_case(std::string_view name) const {
    const auto first = find_first(name);
    return first < size() && is_same_name(at(first), name);
}

std::vector<std::string_view> NameList::spellings(std::string_view name) const {
    std::vector<std::string_view> found;
    for (auto i = find_first(name); i < size() && is_same_name(at(i), name); ++i)
        found.push_back(at(i));
    return found;
}

std::vector<std::string_view> NameList::starting_with(std::string_view prefix,
                                                      std::size_t max) const {
    std::vector<std::string_view> found;
    for (auto i = find_first(prefix); i < size() && found.size() < max; ++i) {
        if (!is_same_name(at(i).substr(0, prefix.size()), prefix)) break;
        found.push_back(at(i));
    }
    return found;
}

}  // namespace agent::catalog
