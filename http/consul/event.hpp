#pragma once
// /v1/event: small messages to all agents, or to those that their filters match.
//
// Fed by:  Router.
// Thread:  http; an event is fired on the agent thread.
// Holds:   the list has the last 256 events that this agent has received since it started.

#include "agent/consul/records.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "http/server/message.hpp"

namespace http {

coord::Task<Response> put_event(Api& api, const Request& request);
coord::Task<Response> get_events(Api& api, const Request& request);

// Leaves only the events for this agent. Runs on the agent thread.
agent::consul::ConsulPublication
without_foreign_events(agent::consul::ConsulPublication publication,
                       const agent::registry::Registrar& registrar);

}  // namespace http
