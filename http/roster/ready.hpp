#pragma once
// /v1/roster/ready: whether this agent can answer lookups. With ?synced: whether it is also
// connected to a majority and has caught up, so that another server may stop.
//
// Fed by:  CatalogView, ServerOptions::has_answers, and the core.
// Read by: `roster ready`, kubelets and balancers.
// Thread:  http.
// Holds:   an agent is ready once it has a whole catalog, from the core or from its last run. It
//          stays ready without the core, because lookups go on. The reply has one of a few fixed
//          texts, so it needs no right, and any Host will do. Callers share each test for ?synced,
//          so they cause at most four log entries a second.
// Fails:   503 with the reason.

#include "coord/base/async.hpp"
#include "http/consul/parts.hpp"
#include "http/server/message.hpp"

#include <string_view>

namespace http {

inline constexpr std::string_view ready_path = "/v1/roster/ready";

coord::Task<Response> get_ready(AdminApi& api, const Request& request);
// Whether a host that waits to join can say nothing true on this route.
bool needs_cluster(std::string_view path);

}  // namespace http
