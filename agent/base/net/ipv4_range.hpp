#pragma once
// A range of IPv4 addresses, such as 198.18.0.0/15, whose addresses are numbered from 1.
//
// Fed by:  config.
// Read by: connections/.
// Thread:  any; values and pure functions.
// Fails:   a text that is not a range yields no value.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::net {

using Ipv4 = std::uint32_t;  // in host byte order

struct Ipv4Range {
    Ipv4 base = 0;       // the bits after the prefix are zero
    unsigned bits = 30;  // of the prefix, from 1 to 30

    [[nodiscard]] constexpr Ipv4 mask() const { return ~Ipv4{0} << (32 - bits); }
    [[nodiscard]] constexpr bool contains(Ipv4 address) const { return (address & mask()) == base; }
    [[nodiscard]] constexpr bool overlaps(const Ipv4Range& other) const {
        return contains(other.base) || other.contains(base);
    }
    // Counts the addresses without the first and the last, which some programs refuse.
    [[nodiscard]] constexpr std::uint32_t size() const { return ~mask() - 1; }
    // Returns the address with this number, if it is from 1 to size().
    [[nodiscard]] constexpr std::optional<Ipv4> address(std::uint32_t number) const {
        return number >= 1 && number <= size() ? std::optional(base + number) : std::nullopt;
    }

    bool operator==(const Ipv4Range&) const = default;
};

// Refuses a text that has bits set after the prefix, such as "198.18.0.1/15".
std::optional<Ipv4Range> parse_ipv4_range(std::string_view text);
std::string format(const Ipv4Range& range);
std::string format_ipv4(Ipv4 address);

}  // namespace agent::net
