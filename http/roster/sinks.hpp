#pragma once
// /v1/roster/sinks: the sinks that follow services, and whether they have the newest change.
//
// Fed by:  Router.
// Read by: operators, `roster sinks`.
// Thread:  http; the sinks live on the agent thread.
// Fails:   404 for an unknown sink, 400 for a bad `with`, 500 with the reason if nothing can be
//          rendered.

#include "agent/discovery/sinks/sink_reports.hpp"
#include "http/roster/parts.hpp"

#include <boost/json/object.hpp>

#include <optional>

namespace http {

coord::Task<Response> get_sinks(SinkApi& api, const Request& request);
// Returns what the sink would write. `with=web=3` assumes three instances of web.
coord::Task<Response> get_sink_rendering(SinkApi& api, const Request& request);

// Returns the reports of the sinks of all hosts; nothing if the core does not answer.
coord::Task<std::optional<agent::sinks::HostReports>> read_sink_reports(SinkApi& api);
// Adds "Waits", "OnlyClients" and "LapsedClients" to the reply about a drain or a split.
void add_holders(const agent::sinks::Holders& holders, boost::json::object& reply);

}  // namespace http
