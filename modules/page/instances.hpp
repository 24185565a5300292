#pragma once
// Lists instances for the web page: of a `service`, of a `host`, or all that a search finds.
//
// Fed by:  CatalogView.
// Thread:  http.
// Fails:   see listing.hpp.

#include "http/server/message.hpp"

namespace http::page {

// The worst first, with a census of the service or host. With `id`, only that instance is listed,
// with its checks, its metadata and its place in DNS answers.
coord::Task<Response> get_instances(Api& api, const Request& request);

}  // namespace http::page
