#pragma once
// The children that a TreeCache follows, and how far it is with each: wanted, being read, or read.
//
// Fed by:  TreeCache.
// Thread:  the Client's.
// Holds:   a child is in one state at a time. A name that no znode can have passes through the same
//          states, but is never returned for a request.

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

class ChosenChildren {
public:
    static constexpr std::size_t name_bytes_max = 4096;

    // With `has_prefixes`, a child may also be any_with_prefix().
    explicit ChosenChildren(bool has_prefixes = false) : has_prefixes_(has_prefixes) {}

    [[nodiscard]] bool can_exist(std::string_view child) const;

    // Returns false if it is chosen already.
    bool choose(std::string_view child);
    // Returns false if it was not chosen.
    bool drop(std::string_view child);

    // Begins to read the wanted children, and returns them.
    std::vector<std::string> begin_reading();
    // Returns the children that have been read now.
    std::vector<std::string> end_reading();
    // The children that were being read are wanted again.
    void abandon_reading() { wanted_.merge(reading_); }

    // Returns those that are read or being read.
    [[nodiscard]] std::vector<std::string> followed() const;
    [[nodiscard]] bool has_wanted() const { return !wanted_.empty(); }
    [[nodiscard]] bool is_reading(std::string_view child) const { return reading_.contains(child); }
    [[nodiscard]] bool is_read(std::string_view child) const { return read_.contains(child); }
    [[nodiscard]] bool is_followed(std::string_view child) const {
        return is_read(child) || is_reading(child);
    }
    // Whether it is followed by its name, or by a prefix.
    [[nodiscard]] bool covers(std::string_view child) const;

private:
    using Names = std::set<std::string, std::less<>>;

    [[nodiscard]] std::vector<std::string> those_that_can_exist(const Names& names) const;

    bool has_prefixes_;
    std::set<std::size_t> prefix_lengths_;  // that have ever been chosen
    Names wanted_;
    Names reading_;
    Names read_;
};

}  // namespace coord
