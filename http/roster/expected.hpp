#pragma once
// /v1/roster/expected: how many instances each service should have, and the services that are missed.
//
// Fed by:  Router.
// Read by: operators, `roster expect`.
// Thread:  http; numbers are written on the agent thread.
// Holds:   a change needs the right to register the name. Only a server's agent writes. A plain
//          member checks its caller's right, and passes the request on; the server then checks
//          only a token, because any host may register any name. To lower what somebody else has set
//          needs the right to change all instances of the name. The member tells the server if its
//          caller lacks that right, and the server compares, because only it has the record.
// Fails:   400 for a wrong name or number; 403; 429 if there are too many records; 503 without the core.

#include "http/roster/parts.hpp"

namespace http {

coord::Task<Response> get_expected(Api& api, const Request& request);
coord::Task<Response> put_expected(SiteApi& api, const Request& request);
coord::Task<Response> delete_expected(SiteApi& api, const Request& request);

}  // namespace http
