#pragma once
// Finds the clients that are still connected to the instances of one host.
//
// Fed by:  Questions: first that host, which sees its callers, and then the hosts of those.
// Read by: GET /v1/roster/drain with ?connections.
// Thread:  http.
// Holds:   all hosts are asked only if the instances' host cannot see all their connections.
// Fails:   `Why` says why the list may lack clients.

#include "agent/discovery/catalog/instance_view.hpp"
#include "coord/base/async.hpp"
#include "http/roster/parts.hpp"

#include <boost/json/object.hpp>

#include <string>
#include <vector>

namespace http {

// Returns {"Count", "Clients", "Complete", "Why", "Addresses"}.
// The object is empty if no instance has a port.
coord::Task<boost::json::object> find_drain_clients(
    SinkApi& api, std::string node, std::vector<agent::catalog::InstanceView> instances);

}  // namespace http
