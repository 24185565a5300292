#pragma once
// /v1/roster/destinations/<service>: where this host sends connections, and what it leaves out.
//
// Fed by:  Router.
// Read by: `roster services NAME`.
// Thread:  http; it asks Redirector on the agent thread.

#include "http/server/api.hpp"

namespace http {

coord::Task<Response> get_destinations(Api& api, const Request& request);

}  // namespace http
