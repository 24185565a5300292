#pragma once
// /v1/roster/shares: who works on which part, and the requests of workers that speak HTTP.
//
// Fed by:  Router.
// Thread:  http; the work is done on the agent thread.

#include "modules/fleet/routes/parts.hpp"

namespace http::fleet {

coord::Task<Response> get_shares(Api& api, const Request& request);
coord::Task<Response> get_share(Api& api, const Request& request);
// Joins, or reports what runs and is done. Returns the parts to run.
coord::Task<Response> put_share(Api& api, const Request& request);
// Forgets what is done of a share without workers.
coord::Task<Response> delete_share(Api& api, const Request& request);

}  // namespace http::fleet
