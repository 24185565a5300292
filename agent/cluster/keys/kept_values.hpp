#pragma once
// Decides which values of keys an agent with a bound keeps in memory.
//
// Fed by:  KvStore, with what this host asks for, and the size of each value.
// Thread:  agent. Pure.
// Holds:   values that nobody here has asked for fill the bound at most. Those that were asked for may
//          take `asked_bytes_max` more, so another host cannot fill the memory through a watched prefix.

#include <cstddef>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace agent::keys {

// One key, or all that begin so.
struct KeyRange {
    std::string key;
    bool is_prefix = false;

    [[nodiscard]] bool has(std::string_view other) const {
        return is_prefix ? other.starts_with(key) : other == key;
    }
};

class KeptValues {
public:
    static constexpr std::size_t asked_bytes_max = std::size_t{64} << 20U;
    static constexpr std::size_t asked_max = 50'000;  // ranges; then the oldest is forgotten

    explicit KeptValues(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    void ask(const KeyRange& range);
    [[nodiscard]] bool is_asked(std::string_view key) const;
    // Whether to keep this value. `bytes_after`: of all values in memory, with this one.
    [[nodiscard]] bool keeps(std::string_view key, std::size_t bytes_after) const {
        return bytes_after <= bytes_max_ || (!is_over(bytes_after) && is_asked(key));
    }
    [[nodiscard]] bool is_over(std::size_t bytes) const {
        return bytes > bytes_max_ + asked_bytes_max;
    }

private:
    using Names = std::set<std::string, std::less<>>;

    std::size_t bytes_max_;
    Names keys_;
    Names prefixes_;  // None begins with another.
    std::deque<KeyRange> oldest_first_;
};

}  // namespace agent::keys
