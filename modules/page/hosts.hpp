#pragma once
// Lists hosts and their balancers for the web page.
//
// Fed by:  CatalogView; the master's bulletin of absent hosts; SinkReports.
// Thread:  http.
// Fails:   see listing.hpp. The balancers of other hosts need the core: 500 without it.

#include "http/roster/parts.hpp"

namespace http::page {

// The worst first, absent ones included; with `host`, only that one. The search finds names,
// addresses and zones.
coord::Task<Response> get_hosts(Api& api, const Request& request);
// The sinks of all hosts, with the services that they follow.
coord::Task<Response> get_balancers(SinkApi& api, const Request& request);

}  // namespace http::page
