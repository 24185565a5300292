#pragma once
// /v1/roster/progress: programs of this host say how far they are.
//
// Fed by:  Router.
// Thread:  http; the progress is kept on the agent thread.
// Holds:   the progress of a job needs no right, because its command may run as any user. It is
//          taken only from this host, while the host carries out that job.
// Fails:   400 for a malformed name or body; 404 for a job that does not run here, or a result
//          without progress; 429 if there are too many.

#include "modules/fleet/routes/parts.hpp"

namespace http::fleet {

coord::Task<Response> put_progress(Api& api, const Request& request);
coord::Task<Response> put_job_progress(Api& api, const Request& request);

}  // namespace http::fleet
