#pragma once
// Lists services for the web page, and compares the instances of those that are not well.
//
// Fed by:  CatalogView; Picture, so that levels and reasons are those of the overview.
// Thread:  http.
// Fails:   see listing.hpp.

#include "http/server/message.hpp"

namespace http::page {

// The worst first; with one or more `service`, only those. The search finds names and tags.
coord::Task<Response> get_services(Api& api, const Request& request);
// {"Services": a census for each that is not well, "All": the census of those with ill instances}
coord::Task<Response> get_causes(Api& api, const Request& request);

}  // namespace http::page
