#pragma once
// /v1/roster/splits: how the new connections of services are divided among their tags.
//
// Fed by:  Router.
// Read by: `roster split`.
// Thread:  http; splits are written on the agent thread.
// Holds:   a change needs the right to change all instances of the name. Only a server's agent writes.
//          A plain member checks its caller's right, and passes the request on; the server then checks
//          only a token, because any host may register any name.
// Fails:   400 for a wrong name or share; 403; 429 if there are too many splits; 503 without the core.

#include "http/roster/parts.hpp"

namespace http {

coord::Task<Response> get_splits(Api& api, const Request& request);
// With ?waits, it also says who has not followed the split, or its end.
coord::Task<Response> get_split(SinkApi& api, const Request& request);
coord::Task<Response> put_split(SiteApi& api, const Request& request);
coord::Task<Response> delete_split(SiteApi& api, const Request& request);

}  // namespace http
