#include "agent/cluster/keys/followed_keys.hpp"

#include <algorithm>
#include <utility>

namespace agent::keys {

bool is_any_dropped(const KeyHolds& holds) {
    return std::ranges::any_of(holds, [](const auto& hold) { return hold->is_dropped.load(); });
}

FollowedKeys::FollowedKeys(std::size_t bytes_max) : bytes_max_(bytes_max) {
    if (bytes_max > 0) all_ = ask(keys_below(""), {});
}

KeyHold FollowedKeys::ask(const KeyRange& range, TimePoint now) {
    const auto refused = refused_until_.find(range);
    if (refused != refused_until_.end() && now < refused->second) return nullptr;
    auto& followed = ranges_[range];
    followed.asked_at = now;
    return followed.hold;
}

void FollowedKeys::note_read(const KeyRange& range) {
    if (const auto found = ranges_.find(range); found != ranges_.end())
        found->second.is_read = true;
}

KeyHold FollowedKeys::keep(const KeyRange& range, TimePoint now) {
    auto& followed = ranges_[range];
    followed.asked_at = now;
    followed.is_kept = true;
    return followed.hold;
}

KeyHold FollowedKeys::find(const KeyRange& range) const {
    for (auto wider = range;; wider.is_prefix = true) {
        const auto found = ranges_.find(wider);
        if (found != ranges_.end() && found->second.is_read &&
            (wider == range || found->second.is_kept || found->second.hold == all_))
            return found->second.hold;
        if (wider.is_prefix && wider.key.empty()) return nullptr;
        if (wider.is_prefix) wider.key.pop_back();
    }
}

KeyHold FollowedKeys::use(const KeyRange& range, TimePoint now) {
    if (const auto found = ranges_.find(range); found != ranges_.end())
        found->second.asked_at = now;
    return find(range);
}

void FollowedKeys::lift_bound(bool is_lifted) {
    is_lifted_ = is_lifted;
    if (is_lifted) all_ = ranges_[keys_below("")].hold;
}

bool FollowedKeys::must_trim(std::size_t bytes) const {
    if (ranges_.size() > ranges_max) return true;
    return !is_lifted_ && bytes > bytes_max_ + (all_ ? 0 : held_bytes_max);
}

bool FollowedKeys::may_trim_later(std::size_t bytes) const {
    return bytes > bytes_max_ + idle_bytes_max ||
           std::ranges::any_of(ranges_, [&](const auto& one) {
               return !one.second.is_kept && one.second.hold != all_;
           });
}

// Makes room for a tenth more, so that not every new range causes this work.
std::vector<FollowedKeys::Ranges::iterator> FollowedKeys::find_unused(TimePoint now) {
    std::vector<Ranges::iterator> unused;
    for (auto at = ranges_.begin(); at != ranges_.end(); ++at)
        if (!at->second.is_held()) unused.push_back(at);
    std::ranges::sort(
        unused, {}, [](auto at) { return std::pair(at->second.is_kept, at->second.asked_at); });
    auto count = static_cast<std::size_t>(std::ranges::count_if(unused, [now](auto at) {
        return !at->second.is_kept && now - at->second.asked_at >= forgotten_after;
    }));
    if (ranges_.size() > ranges_max)
        count = std::max(count, ranges_.size() - ranges_max + ranges_max / 10);
    unused.resize(std::min(count, unused.size()));
    return unused;
}

std::vector<FollowedKeys::Ranges::iterator>
FollowedKeys::find_largest(std::size_t bytes,
                           const std::function<std::size_t(const KeyRange&)>& bytes_of) {
    if (is_lifted_ || bytes <= bytes_max_ + idle_bytes_max) return {};
    const bool is_urgent = bytes > bytes_max_ + held_bytes_max;
    std::vector<std::pair<std::size_t, Ranges::iterator>> sizes;
    for (auto at = ranges_.begin(); at != ranges_.end(); ++at) {
        const auto size = bytes_of(at->first);
        if (is_urgent || !at->second.is_held())
            sizes.emplace_back(size, at);
        else
            bytes -= std::min(bytes, size);
    }
    std::ranges::stable_sort(sizes, std::greater(), [is_urgent](const auto& one) {
        return std::pair(is_urgent || !one.second->second.is_kept, one.first);
    });
    std::vector<Ranges::iterator> largest;
    for (const auto& [size, at] : sizes) {
        if (bytes <= bytes_max_ + (is_urgent ? held_bytes_max : idle_bytes_max)) break;
        largest.push_back(at);
        bytes -= std::min(bytes, size);
    }
    return largest;
}

// Until a kept range has been read itself, it relies on a wider one.
void FollowedKeys::drop_holds_without_keys() {
    for (auto& [range, followed] : ranges_) {
        if (followed.is_kept && !followed.is_read && !find(range))
            std::exchange(followed.hold, std::make_shared<RangeInUse>())->is_dropped = true;
    }
}

std::vector<KeyRange> FollowedKeys::trim(
    std::size_t bytes, const std::function<std::size_t(const KeyRange&)>& bytes_of, TimePoint now) {
    std::erase_if(refused_until_, [now](const auto& one) { return one.second <= now; });
    if (!is_lifted_ && bytes > bytes_max_) all_.reset();
    auto going = find_unused(now);
    if (going.empty()) going = find_largest(bytes, bytes_of);
    std::vector<KeyRange> dropped;
    for (const auto at : going) {
        if (at->second.is_held()) refused_until_[at->first] = now + refused_for;
        at->second.hold->is_dropped = true;
        dropped.push_back(std::move(ranges_.extract(at).key()));
    }
    if (!dropped.empty()) drop_holds_without_keys();
    return dropped;
}

}  // namespace agent::keys
