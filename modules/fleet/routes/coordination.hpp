#pragma once
// /v1/roster/locks, ids and queue: coordination for any program that can use curl.
//
// Fed by:  Router.
// Thread:  http; the work is done on the agent thread.

#include "modules/fleet/routes/parts.hpp"

namespace http::fleet {

coord::Task<Response> get_locks(Api& api, const Request& request);
coord::Task<Response> get_lock(Api& api, const Request& request);
coord::Task<Response> break_lock(Api& api, const Request& request);
// Reserves ?count unique numbers, and returns the first.
coord::Task<Response> put_ids(Api& api, const Request& request);
coord::Task<Response> get_queue(Api& api, const Request& request);
coord::Task<Response> put_queue(Api& api, const Request& request);
// Takes the oldest entry.
coord::Task<Response> take_from_queue(Api& api, const Request& request);

}  // namespace http::fleet
