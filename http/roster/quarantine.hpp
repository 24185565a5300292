#pragma once
// /v1/roster/quarantine: checks that no longer run, because the agent crashed while running them.
//
// Fed by:  Router.
// Read by: operators, `roster quarantine`.
// Thread:  http; the quarantine is read and changed on the agent thread.
// Fails:   404 for a check that is not in quarantine.

#include "coord/base/async.hpp"
#include "http/server/message.hpp"

namespace http {

struct Api;

coord::Task<Response> get_quarantine(Api& api, const Request& request);
coord::Task<Response> put_quarantine_restore(Api& api, const Request& request);

}  // namespace http
