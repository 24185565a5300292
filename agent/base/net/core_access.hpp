#pragma once
// How programs on this host reach the core that the agent uses, as the JSON of /v1/roster/core.
//
// Fed by:  main, for the agent; the agent's response, for a command that opens its own session.
// Thread:  any; pure functions.
// Fails:   nullopt if the JSON is not such a response.

#include "coord/client/client_options.hpp"

#include <boost/json/object.hpp>

#include <optional>
#include <string_view>

namespace agent::net {

// In the header Upgrade of /v1/roster/core/relay.
inline constexpr std::string_view relay_upgrade = "zookeeper";

boost::json::object encode_core_access(const coord::ClientOptions& options);
std::optional<coord::ClientOptions> decode_core_access(std::string_view json);

}  // namespace agent::net
