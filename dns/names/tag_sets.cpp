#include "dns/names/tag_sets.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

namespace dns {

namespace {

// Adds to `larger` each set in `smaller`, extended by one of `tags`. Only tags that sort after the
// set's last one are appended, so that each set appears once. Returns false if there is no room
// left.
template <class Accept>
bool add_larger(const Tags& tags,
                const std::set<Tags>& smaller,
                Accept accept,
                std::size_t& room,
                std::set<Tags>& larger) {
    for (const auto& part : smaller) {
        if (!has_all(tags, part)) continue;
        auto more = std::upper_bound(tags.begin(), tags.end(), part.back());
        for (; more != tags.end(); ++more) {
            auto set = part;
            set.push_back(*more);
            if (larger.contains(set) || !accept(set)) continue;
            if (room == 0) return false;
            --room;
            larger.insert(std::move(set));
        }
    }
    return true;
}

}  // namespace

Tags as_set(Tags labels) {
    std::ranges::sort(labels);
    labels.erase(std::unique(labels.begin(), labels.end()), labels.end());
    return labels;
}

std::string as_one_tag(const Tags& labels) {
    if (std::ranges::any_of(labels, has_dot)) return {};
    std::string tag;
    for (const auto& label : labels) tag.append(tag.empty() ? "" : ".").append(label);
    return tag;
}

bool has_all(const Tags& all, const Tags& some) {
    return std::includes(all.begin(), all.end(), some.begin(), some.end());
}

std::shared_ptr<const Tags> choose_tags(const std::map<std::string, int>& uses,
                                        Compilation& compilation) {
    const auto count = std::min(uses.size(), compilation.options.tags_max);
    compilation.counters.tags_left_out.add(uses.size() - count);
    if (count == 0) return nullptr;
    Tags tags;
    tags.reserve(count);
    // Versions come and go in great numbers, so tags with dots get only the room that is left.
    for (const bool dotted : {false, true}) {
        for (auto tag = uses.begin(); tag != uses.end() && tags.size() < count; ++tag)
            if (has_dot(tag->first) == dotted) tags.push_back(tag->first);
    }
    std::ranges::sort(tags);
    return std::make_shared<const Tags>(std::move(tags));
}

std::set<Tags> choose_tag_sets(std::string_view service,
                               const Tags& singles,
                               const std::set<Tags>& groups,
                               Compilation& compilation) {
    // An instance may have thousands of tags, but only a few of them have a name.
    std::set<Tags> named;
    for (const auto& all : groups) {
        Tags tags;
        std::copy_if(all.begin(), all.end(), std::back_inserter(tags), [&](const auto& tag) {
            return std::ranges::binary_search(singles, tag);
        });
        if (tags.size() > 1) named.insert(std::move(tags));
    }
    std::set<Tags> chosen;
    std::set<Tags> smaller;
    for (const auto& tag : singles) smaller.insert({tag});
    std::size_t room = compilation.options.tag_sets_max;
    for (std::size_t size = 2; size <= Grammar::tags_together_max; ++size) {
        std::set<Tags> larger;
        for (const auto& tags : named) {
            if (tags.size() < size) continue;
            const auto is_name = [&](const Tags& set) {
                return Grammar::tags_key(set, service).has_value();
            };
            if (add_larger(tags, smaller, is_name, room, larger)) continue;
            compilation.counters.tags_left_out.add();
            chosen.merge(larger);
            return chosen;
        }
        chosen.insert(larger.begin(), larger.end());
        smaller = std::move(larger);
    }
    return chosen;
}

}  // namespace dns
