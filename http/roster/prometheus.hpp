#pragma once
// /v1/roster/prometheus: all instances as targets, for Prometheus' http_sd_configs.
//
// Fed by:  Router.
// Read by: Prometheus, every minute; it keeps the last list if a request fails.
// Thread:  http.
// Fails:   503 before the catalog is known: an empty list would end all scraping.

#include "http/server/message.hpp"

namespace http {

// `service` limits the list to one or more services.
coord::Task<Response> get_prometheus_targets(Api& api, const Request& request);

}  // namespace http
