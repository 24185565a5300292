#pragma once
// /v1/roster/jobs and /v1/roster/commands: jobs, their results, and what hosts allow.
//
// Fed by:  Router.
// Thread:  http; the jobs are read on the agent thread.
// Holds:   only a server's agent answers. A plain member checks its caller's right, and passes the
//          request on; the server then checks the right of the token, or else of that host.
// Fails:   501 where jobs are off; 400, 404, 409 and 503 with the reason.

#include "agent/fleet/jobs/job_request.hpp"
#include "http/roster/parts.hpp"

#include <optional>
#include <string>

namespace http {

coord::Task<Response> get_jobs(FleetApi& api, const Request& request);
coord::Task<Response> get_job(FleetApi& api, const Request& request);
coord::Task<Response> delete_job(FleetApi& api, const Request& request);
coord::Task<Response> get_commands(FleetApi& api, const Request& request);
coord::Task<Response> put_command(FleetApi& api, const Request& request);

// For every kind of job:

// Names the caller of a request that is passed on, if it may change only what is its own.
inline constexpr const char* owner_header = "X-Roster-Owner";

// Returns nothing on a server's agent, which must answer itself.
coord::Task<std::optional<Response>>
pass_to_server(FleetApi& api, const Request& request, std::string_view owner = {});
// "user deploy on host4", also if that host has passed the request on.
coord::Task<std::string> find_author(Api& api, const Request& request);
Response reply_job_answer(const Request& request, const agent::jobs::JobAnswer& answer);

}  // namespace http
