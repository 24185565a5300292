#pragma once
// /v1/roster/locks, ids and queue: coordination for any program that can use curl.
//
// Fed by:  Router.
// Thread:  http; the work is done on the agent thread.

#include "http/roster/parts.hpp"

namespace http {

coord::Task<Response> get_locks(FleetApi& api, const Request& request);
coord::Task<Response> get_lock(FleetApi& api, const Request& request);
coord::Task<Response> break_lock(FleetApi& api, const Request& request);
// Reserves ?count unique numbers, and returns the first.
coord::Task<Response> put_ids(FleetApi& api, const Request& request);
coord::Task<Response> get_queue(FleetApi& api, const Request& request);
coord::Task<Response> put_queue(FleetApi& api, const Request& request);
// Takes the oldest entry.
coord::Task<Response> take_from_queue(FleetApi& api, const Request& request);

}  // namespace http
