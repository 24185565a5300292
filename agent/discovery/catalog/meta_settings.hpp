#pragma once
// The metadata that Roster reads as settings, and which of it has a value that Roster ignores.
//
// Read by: DNS; for their warnings, the routes that register, Picture, a reload and `roster validate`.
// Thread:  any; pure functions.
// Holds:   a warning names the key and the values that it takes, and never quotes the value.
//
// An instance sets in its Meta when DNS answers with it:
//   dns-priority = "2"         0 to 32767; instances of a higher number stand by for the others
//   dns-none-healthy = "all"   if no instance is healthy, answer with all of them
//   dns-floor = "50"           percent; it replaces guard.floor: see floor.hpp
// And how:
//   dns-ttl = "30s"            TTL of answers with this instance; the lowest counts
//   dns-addresses = "1"        addresses in an answer, drawn by weight; the lowest counts; "0": all

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace agent::catalog {

inline constexpr std::string_view alpn_key = "dns-alpn";
inline constexpr std::string_view scheme_key = "dns-scheme";
inline constexpr std::string_view listener_key = "check-listener";
inline constexpr std::string_view priority_key = "dns-priority";
inline constexpr std::string_view none_healthy_key = "dns-none-healthy";
inline constexpr std::string_view floor_key = "dns-floor";
inline constexpr std::string_view ttl_key = "dns-ttl";
inline constexpr std::string_view addresses_key = "dns-addresses";
// With zones, SRV priorities are up to twice this, and must fit 16 bits.
inline constexpr std::uint16_t priority_max = 32'767;
inline constexpr std::chrono::seconds ttl_max = std::chrono::hours(24 * 7);

std::optional<std::uint16_t> parse_priority(std::string_view text);
// "all" is true, and "none" is false.
std::optional<bool> parse_none_healthy(std::string_view text);
std::optional<std::chrono::seconds> parse_ttl(std::string_view text);
std::optional<std::uint16_t> parse_floor(std::string_view text);
// 0 stands for all.
inline constexpr std::uint16_t addresses_max = 1000;
std::optional<std::uint16_t> parse_addresses(std::string_view text);

// Converts "h2, h3" to the wire form of RFC 9460 §7.1. Protocol names with a comma are not
// supported.
std::optional<std::string> parse_alpn(std::string_view text);
// The scheme becomes a label with an underscore. "tcp" is reserved, because named ports use _tcp.
std::optional<std::string> parse_scheme(std::string_view text);

// Each returns one line for all ignored values; empty: there are none.
std::string warn_of_service_meta(const std::map<std::string, std::string>& meta);
std::string warn_of_node_meta(const std::map<std::string, std::string>& meta);

}  // namespace agent::catalog
