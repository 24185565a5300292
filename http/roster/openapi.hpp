#pragma once
// /v1/roster/openapi: the OpenAPI document of Roster's own routes.
//
// Fed by:  docs/openapi.json, which cmake/embed_openapi.cmake puts into the program.
// Read by: viewers, and generators of clients.
// Thread:  http.
// Holds:   the document has no data of the cluster, so it needs no right.

#include "coord/base/async.hpp"
#include "http/server/message.hpp"

#include <string_view>

namespace http {

struct Api;

std::string_view openapi_document();

coord::Task<Response> get_openapi(Api& api, const Request& request);

}  // namespace http
