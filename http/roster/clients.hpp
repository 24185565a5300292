#pragma once
// /v1/roster/clients: who uses a service.
//
// Fed by:  Router; all hosts, through Questions; the reports of their sinks.
// Read by: `roster services NAME --clients`, the page.
// Thread:  http.
// Holds:   it also answers for a service without instances, while a sink or a lookup names it.
// Fails:   `Why` names the hosts that have not answered. 404 if no host knows the name.

#include "http/roster/parts.hpp"

namespace http {

coord::Task<Response> get_clients(SinkApi& api, const Request& request);

}  // namespace http
