#pragma once
// The lists of one node: its checks, and its services.
//
// Fed by:  the handlers of catalog and health.
// Read by: ListCache, which keeps the lists.
// Thread:  http. The functions of a Recipe run on any thread, with copies of what they need.

#include "http/server/api.hpp"

#include <cstdint>

namespace http {

enum class OfNode : std::uint8_t {
    checks,            // health/node
    services_by_id,    // catalog/node
    services_in_list,  // catalog/node-services
};

// Answers the read. The request's parameter is the node.
coord::Task<Response> read_node_list(Api& api, const Request& request, OfNode what);

}  // namespace http
