#pragma once
// /v1/roster/drain: takes a service or a whole host out of service, on any host.
//
// Fed by:  Router. The path has the service's id, ?node the host; `_agent` is this one.
// Read by: `roster drain` and `roster undrain`.
// Thread:  http; the Registrar is called on the agent thread.
// Fails:   404 for an unknown service or host, 400 if the id is on several hosts.

#include "agent/base/model/service.hpp"
#include "http/roster/parts.hpp"

#include <boost/json/array.hpp>

#include <variant>

namespace http {

// Lists the sources that may still send new clients there:
// {"Node", "ServiceID", "Waits": ["DNS caches, for 3s"]}.
// With AskSites, other sites have yet to confirm it, and their DNS caches last for TtlMs after that.
// With ?connections, it also has Connections: see drain_clients.hpp.
coord::Task<Response> get_drain(SinkApi& api, const Request& request);
// Takes `reason`, `until` (a duration) and `now`. Returns Node, ServiceID, and the gate's Warning if
// it has one. With `if_safe`, a drain that the gate does not allow is refused with 412. Without
// the core, a change on this host is made, and answered with 500 and ApiError::unpublished.
coord::Task<Response> put_drain(Api& api, const Request& request);
// The same, and HostDrained: if true, the service stays out of service with its host.
coord::Task<Response> delete_drain(Api& api, const Request& request);

// Reads `reason`, `until` and `now`.
std::variant<agent::TimedDrain, Response> parse_drain(const Api& api, const Request& request);

// The hosts whose kernels go on with the instances that they last knew, because their root helper
// fails or their agent is away.
boost::json::array find_stale_hooks(const Api& api, const Principal& who);

}  // namespace http
