#pragma once
// /v1/roster/restarts/ID: the gate's permit to restart an instance of this host.
//
// Fed by:  Router.
// Read by: `roster run --env`.
// Thread:  http; the gate is called on the agent thread.
// Holds:   a permit ends ten seconds after its last renewal, so it ends with its holder. An
//          instance that does not serve gets one at once.
// Fails:   404 for an unknown service, and for the renewal of a permit that has ended.

#include "http/server/message.hpp"

namespace http {

// Takes `reason`, `after` and `force`, tries once, and returns {"Granted", "Why", "After"}.
// With `failed`, the restart has given up: that is a problem, unless the instance does not serve.
// With `renew`, it extends the permit, and returns {"Granted", "Serves"}.
coord::Task<Response> put_restart(Api& api, const Request& request);
coord::Task<Response> delete_restart(Api& api, const Request& request);

}  // namespace http
