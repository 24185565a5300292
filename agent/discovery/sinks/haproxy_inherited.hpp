#pragma once
// The keywords that `add server` needs in HAProxy, because a server in its files inherits them and one
// that is added at run time does not (haproxy/haproxy#1994).
//
// Fed by:  HaproxySink, with HAProxy's files.
// Thread:  any; pure functions.
// Source:  configuration manual of HAProxy, "default-server", "defaults", "quoting and escaping";
//          management manual, "add server".

#include "agent/base/config/settings/sinks.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace agent::sinks {

// Returns the keywords of `default-server` in the last `defaults` section of these files. Backends in a
// further file begin with them.
std::vector<std::string> find_defaults(const std::vector<std::string>& files);

// All keywords of a server: `defaults`, then those of the sink's `backend` lines, then of its
// `server`. Leaves out those that a server with an IP address does not need, and that `add server`
// refuses.
std::string dynamic_keywords(std::vector<std::string> defaults, const config::SinkConfig& sink);

// Whether one of the words is `keyword`.
bool has_keyword(std::string_view keywords, std::string_view keyword);

}  // namespace agent::sinks
