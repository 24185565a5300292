#pragma once
// /v1/roster/core/relay: connects a user's command to the core, on a host without a server.
//
// Fed by:  Router. Only root and the agent can read the key with which this host reaches the core.
// Thread:  http.
// Holds:   no byte passes before the server has agreed to treat the client as a user, not as this
//          host's agent. Only the agent's own servers can be reached.
// Fails:   502 if the server cannot be reached, 501 if it does not agree, 429 past the limit.

#include "http/server/message.hpp"

namespace http {

// With "Upgrade: zookeeper", the connection then leads to `?server=`. Without, this is only a trial.
coord::Task<Response> get_core_relay(Api& api, const Request& request);

}  // namespace http
