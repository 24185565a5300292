#pragma once
// Asks hosts about themselves: load, memory, disks, clock, version, and who uses a service.
//
// Fed by:  Questions, which asks them.
// Read by: `roster members NODE` and the page; plain members and answering hosts, for the last two
//          routes.
// Thread:  http.
// Fails:   a host that does not answer is left out, and `Why` says why.

#include "http/roster/parts.hpp"

#include <string>
#include <vector>

namespace http {

// GET /v1/roster/hosts/<node>; without a node, all hosts that the caller may see.
coord::Task<Response> get_hosts(StatusApi& api, const Request& request);
// PUT /v1/roster/questions: a plain member has this server ask.
coord::Task<Response> put_question(StatusApi& api, const Request& request);
// PUT /v1/roster/answers/<id>: a host answers.
coord::Task<Response> put_answer(StatusApi& api, const Request& request);

// The hosts that have an agent and that the caller may see.
std::vector<std::string> find_hosts(const Api& api, const Request& request);
// For a message: "host1, host2, host3, host4, host5 and 7 more".
std::string name_some_hosts(const std::vector<std::string>& hosts);

}  // namespace http
