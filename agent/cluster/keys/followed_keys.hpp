#pragma once
// Decides which keys an agent with a bound follows.
//
// Fed by:  KvStore, with what this host asks for.
// Thread:  agent. Pure: time is an argument.
// Holds:   keys that this host has not asked for take the bound at most. Those that it has read may
//          take `idle_bytes_max` more, and `held_bytes_max` while requests use them. Beyond these limits,
//          the largest range is dropped first. So no other host can fill the memory.

#include <atomic>
#include <chrono>
#include <compare>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::keys {

// One key, or all keys that begin with it.
struct KeyRange {
    std::string key;
    bool is_prefix = false;

    auto operator<=>(const KeyRange&) const = default;
};
inline KeyRange one_key(std::string_view key) { return {std::string(key), false}; }
inline KeyRange keys_below(std::string_view prefix) { return {std::string(prefix), true}; }

// A request holds this while it uses the keys of a range. Any thread may read it.
struct RangeInUse {
    // The keys were too large, and look removed from now on. Do not trust what was read.
    std::atomic<bool> is_dropped = false;
};
using KeyHold = std::shared_ptr<const RangeInUse>;
using KeyHolds = std::vector<KeyHold>;
bool is_any_dropped(const KeyHolds& holds);

class FollowedKeys {
public:
    using TimePoint = std::chrono::steady_clock::time_point;
    static constexpr std::size_t idle_bytes_max = std::size_t{64} << 20U;
    static constexpr std::size_t held_bytes_max = std::size_t{256} << 20U;
    static constexpr std::size_t ranges_max = 10'000;           // each is a watch of the server
    static constexpr std::chrono::seconds forgotten_after{10};  // unless it is kept
    static constexpr std::chrono::seconds refused_for{60};

    // With a bound above 0, it follows all keys until they exceed it.
    explicit FollowedKeys(std::size_t bytes_max);

    // Adds the range, if it is new. Returns null if it has been too large lately.
    KeyHold ask(const KeyRange& range, TimePoint now);
    void note_read(const KeyRange& range);
    // The range stays when no request uses it, as long as there is room. Call it only if find() has it.
    KeyHold keep(const KeyRange& range, TimePoint now);
    // Returns the hold of this range if it has been read, or of a wider one that stays anyway; or null.
    [[nodiscard]] KeyHold find(const KeyRange& range) const;
    // The same, and it counts as asked for.
    KeyHold use(const KeyRange& range, TimePoint now);

    // While the bound is lifted, it follows all keys.
    void lift_bound(bool is_lifted);
    [[nodiscard]] bool follows_all() const { return all_ != nullptr; }

    // `bytes`: of all keys in memory.
    [[nodiscard]] bool must_trim(std::size_t bytes) const;
    // Returns the next ranges to drop. Call it again after that, until it returns none.
    std::vector<KeyRange> trim(std::size_t bytes,
                               const std::function<std::size_t(const KeyRange&)>& bytes_of,
                               TimePoint now);
    // Whether trim() may drop a range later, though no key changes.
    [[nodiscard]] bool may_trim_later(std::size_t bytes) const;

private:
    struct Followed {
        std::shared_ptr<RangeInUse> hold = std::make_shared<RangeInUse>();
        TimePoint asked_at = {};
        bool is_read = false;
        bool is_kept = false;

        [[nodiscard]] bool is_held() const { return hold.use_count() > 1; }
    };
    using Ranges = std::map<KeyRange, Followed>;

    [[nodiscard]] std::vector<Ranges::iterator> find_unused(TimePoint now);
    [[nodiscard]] std::vector<Ranges::iterator>
    find_largest(std::size_t bytes, const std::function<std::size_t(const KeyRange&)>& bytes_of);

    void drop_holds_without_keys();

    std::size_t bytes_max_;
    bool is_lifted_ = false;
    Ranges ranges_;
    KeyHold all_;
    std::map<KeyRange, TimePoint> refused_until_;
};

}  // namespace agent::keys
