#pragma once
// /v1/roster/excerpt: a part of the catalog, for agents that follow only what their host asks for.
//
// Fed by:  Router.
// Thread:  http.
// Fails:   503 if this agent does not have the whole catalog.

#include "http/server/message.hpp"

namespace http {

coord::Task<Response> get_excerpt(Api& api, const Request& request);

}  // namespace http
