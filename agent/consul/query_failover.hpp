#pragma once
// Decides which site answers a prepared query.
//
// Fed by:  DNS and HTTP, with the query and the whole view of its service.
// Thread:  any; pure functions.
// Holds:   the answer is of one site: the first that has an instance for the query. Drained and dead
//          sites count as in choose_sites(). The rules of `roster sites failover` do not apply.
// Source:  Consul's agent/consul/prepared_query_endpoint.go.

#include "agent/consul/query.hpp"
#include "agent/discovery/catalog/abroad.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace agent::consul {

// Returns the names of the other sites by their round trip; those that are not steady come last.
std::vector<std::string> list_nearest(const sites::Sites& sites);

struct QuerySite {
    std::string site = {};      // empty: this one
    std::size_t failovers = 0;  // the other sites that were tried
};

// `service` is null if no site has it.
QuerySite choose_query_site(const ServiceQuery& query,
                            const catalog::ServiceView* service,
                            const sites::Sites& sites);

}  // namespace agent::consul
