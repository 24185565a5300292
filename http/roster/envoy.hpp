#pragma once
// /v3/discovery:endpoints: Envoy asks for a cluster's endpoints, and is answered when they change.
//
// Fed by:  Router. The body is Envoy's DiscoveryRequest as JSON; the cluster is the service's name.
// Read by: Envoy, for a cluster of type EDS with an api_config_source of type REST.
// Thread:  http.
// Holds:   the version of a response is the index that the same result has for a blocking query.
// Fails:   400 for a malformed request; 500 before the first sync, so that Envoy keeps its hosts.

#include "http/roster/parts.hpp"

namespace http {

// Answers 304 if nothing has changed for 20 s.
coord::Task<Response> post_envoy_endpoints(SinkApi& api, const Request& request);

}  // namespace http
