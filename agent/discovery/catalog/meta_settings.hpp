#pragma once
// The metadata that Roster reads as settings, and which of it has a value that Roster ignores.
//
// Read by: DNS; for their warnings, the routes that register, Picture, a reload and `roster validate`.
// Thread:  any; pure functions.
// Holds:   a warning names the key and the values that it takes, and never quotes the value.

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace agent::catalog {

struct InstanceView;

inline constexpr std::string_view alpn_key = "dns-alpn";
inline constexpr std::string_view scheme_key = "dns-scheme";

// Converts "h2, h3" to the wire form of RFC 9460 §7.1. Protocol names with a comma are not
// supported.
std::optional<std::string> parse_alpn(std::string_view text);
// The scheme becomes a label with an underscore. "tcp" is reserved, because named ports use _tcp.
std::optional<std::string> parse_scheme(std::string_view text);

// Each returns one line for all ignored values; empty: there are none.
std::string warn_of_service_meta(const std::map<std::string, std::string>& meta);
std::string warn_of_service_meta(const InstanceView& instance);
std::string warn_of_node_meta(const std::map<std::string, std::string>& meta);

}  // namespace agent::catalog
