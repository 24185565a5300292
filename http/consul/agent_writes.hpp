#pragma once
// /v1/agent, writes: registration, deregistration, maintenance and TTL reports.
//
// Fed by:  Router.
// Read by: catalog, which uses carry_out() as well.
// Thread:  http; the Registrar is called on the agent thread.
// Holds:   the response is sent after the write is committed and, within a second, visible in the
//          catalog here, so that a client can read its own write.

#include "agent/discovery/registry/registrar.hpp"
#include "http/server/message.hpp"

#include <functional>

namespace http {

using Write = std::function<coord::Task<agent::registry::Verdict>()>;

// Refuses the write if the caller has no right to the target: someone else's service, or the host.
Write if_permitted(Api& api,
                   const Request& request,
                   agent::registry::DrainTarget target,
                   Write write);
// Runs `write` on the agent thread and waits for the catalog. Returns `done`, or the error.
coord::Task<Response> carry_out(Api& api, Write write, Response done);

// Adds the text to X-Roster-Warning, unless it is empty or there already.
void join_warning(Response& response, const std::string& text);

coord::Task<Response> put_service_register(Api& api, const Request& request);
coord::Task<Response> put_service_deregister(Api& api, const Request& request);
coord::Task<Response> put_service_maintenance(Api& api, const Request& request);
coord::Task<Response> put_node_maintenance(Api& api, const Request& request);
coord::Task<Response> put_check_register(Api& api, const Request& request);
coord::Task<Response> put_check_deregister(Api& api, const Request& request);
coord::Task<Response> put_check_pass(Api& api, const Request& request);
coord::Task<Response> put_check_warn(Api& api, const Request& request);
coord::Task<Response> put_check_fail(Api& api, const Request& request);
coord::Task<Response> put_check_update(Api& api, const Request& request);

}  // namespace http
