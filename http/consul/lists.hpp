#pragma once
// The lists of instances, checks, nodes and services: what is in each, and who can share it.
//
// Fed by:  the handlers of catalog and health.
// Read by: ListCache, which keeps the lists.
// Thread:  http. The functions of a Recipe run on any thread, with copies of what they need.
// Holds:   callers share a list only if they ask the same and may see the same.

#include "http/consul/selection.hpp"
#include "http/server/json.hpp"

#include <boost/json/fwd.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace http {

enum class Listed : std::uint8_t {
    service_entries,    // health/service
    explained_entries,  // health/service?explain
    catalog_services,   // catalog/service
    service_checks,     // health/checks
    checks_in_state,    // health/state
    nodes,              // catalog/nodes
    service_names,      // catalog/services
};

// Answers the read. The request's parameter is the service or the state.
coord::Task<Response> read_list(Api& api, const Request& request, Listed what);

// The entries of health/service that a prepared query selects, inside an object.
struct Execution {
    std::string definition;  // equal only for queries with the same result
    std::string service;
    std::function<bool(const agent::catalog::InstanceView&)> asks_for;
    std::size_t limit = 0;  // 0: none
    std::string site = {};  // as in Request
    std::string opening = {};
    std::string closing = {};
    std::string near_address = {};  // stands for `near`: that of a node
    bool minds_split = true;
};
// Each reply has the entries in a new random order, but those of the near node first.
coord::Task<Answer>
fetch_execution(Api& api, const Request& request, Selection wanted, Execution execution);

boost::json::array encode_checks(const ListItem& item, agent::Secrets secrets);

// Replaces the brackets of the list's body, which is not pretty so far.
void wrap_array(List& list, std::string opening, std::string closing, bool is_pretty);

// The entry of health/service, with whether DNS answers with the instance, and why.
boost::json::object encode_explained(boost::json::object entry,
                                     const agent::verdict::Choice& choice);

}  // namespace http
