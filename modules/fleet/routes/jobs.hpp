#pragma once
// /v1/roster/jobs and /v1/roster/commands: jobs, their results, and what hosts allow.
//
// Fed by:  Router.
// Thread:  http; the jobs are read on the agent thread.
// Holds:   only a server's agent answers. A plain member checks its caller's right, and passes the
//          request on; the server then checks the right of the token, or else of that host.
// Fails:   501 where jobs are off; 400, 404, 409 and 503 with the reason.

#include "modules/fleet/jobs/job_request.hpp"
#include "modules/fleet/routes/parts.hpp"

#include <optional>
#include <string>

namespace http::fleet {

coord::Task<Response> get_jobs(Api& api, const Request& request);
coord::Task<Response> get_job(Api& api, const Request& request);
coord::Task<Response> delete_job(Api& api, const Request& request);
coord::Task<Response> get_commands(Api& api, const Request& request);
coord::Task<Response> put_command(Api& api, const Request& request);

// For every kind of job:

// Returns nothing on a server's agent, which must answer itself.
coord::Task<std::optional<Response>> pass_job_request(Api& api, const Request& request);
Response reply_job_answer(const Request& request, const agent::jobs::JobAnswer& answer);

}  // namespace http::fleet
