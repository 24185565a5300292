#pragma once
// /v1/roster/quarantine: checks that no longer run, because the agent crashed while running them.
//
// Fed by:  Router.
// Read by: operators, `roster quarantine`.
// Thread:  http; the quarantine is read and changed on the agent thread.
// Fails:   404 for a check that is not in quarantine.

#include "http/roster/parts.hpp"

namespace http {

coord::Task<Response> get_quarantine(StatusApi& api, const Request& request);
coord::Task<Response> put_quarantine_restore(StatusApi& api, const Request& request);

}  // namespace http
