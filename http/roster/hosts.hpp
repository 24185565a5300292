#pragma once
// Asks hosts about themselves: load, memory, disks, clock, version, and who uses a service.
//
// Fed by:  Questions, which asks them.
// Read by: `roster members NODE`, `roster services NAME --clients` and the page; plain members and
//          answering hosts, for the last two routes.
// Thread:  http.
// Fails:   a host that does not answer is left out, and `Why` says why.

#include "http/roster/parts.hpp"

namespace http {

// GET /v1/roster/hosts/<node>; without a node, all hosts that the caller may see.
coord::Task<Response> get_hosts(StatusApi& api, const Request& request);
// GET /v1/roster/clients/<service>: the units on those hosts that are connected to its instances.
coord::Task<Response> get_clients(StatusApi& api, const Request& request);
// PUT /v1/roster/questions: a plain member has this server ask.
coord::Task<Response> put_question(StatusApi& api, const Request& request);
// PUT /v1/roster/answers/<id>: a host answers.
coord::Task<Response> put_answer(StatusApi& api, const Request& request);

}  // namespace http
