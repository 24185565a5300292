#pragma once
// Reads the address that a check or a request connects to, as people write it.
//
// Fed by:  url, the rules of a check's fields, checks/tcp_check.
// Thread:  any; a pure function.
// Fails:   a text that is not an address with a port yields no value.
// Source:  Go's net.Dial, for a missing host. RFC 3492, for names with accents: capitals are folded
//          only up to U+00DE, and nothing is normalized.

#include "agent/base/net/endpoint.hpp"

#include <optional>
#include <string_view>

namespace agent::net {

// ":9001" is 127.0.0.1:9001, and "münchen.example:80" is xn--mnchen-3ya.example:80. Ignores spaces
// around the text.
std::optional<HostPort> parse_target(std::string_view text);

std::string_view without_outer_blanks(std::string_view text);

}  // namespace agent::net
