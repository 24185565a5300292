#pragma once
// Reads the bodies of write requests as Consul does, and accepts a little more.
//
// Fed by:  agent_writes, catalog: untrusted JSON.
// Read by: Registrar, through them.
// Thread:  any; pure functions.
// Holds:   names match in any case, in snake_case, and as in configuration files. Null is absent.
//          The last of duplicate fields wins. Durations are Go's text or a number of nanoseconds.
//          Unknown fields are listed in `ignored`. JSON nested deeper than 32 is refused.
// Fails:   an error message for a 400 response: "Request decode failed: …".

#include "agent/base/model/service.hpp"
#include "http/server/decoded.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace http {

struct TtlReport {
    std::string status;
    std::string output;
};

struct CatalogRegistration {
    std::string datacenter;
    agent::NodeRecord node;
    bool skip_node_update = false;
    std::optional<agent::ServiceDefinition> service;
    std::vector<agent::Check> checks;
};

struct CatalogDeregistration {
    std::string datacenter;
    std::string node;
    std::string service_id;
    std::string check_id;
};

Decoded<agent::ServiceDefinition> decode_service(std::string_view body);
Decoded<agent::CheckDefinition> decode_check(std::string_view body);
Decoded<TtlReport> decode_ttl_report(std::string_view body);
Decoded<CatalogRegistration> decode_catalog_registration(std::string_view body);
Decoded<CatalogDeregistration> decode_catalog_deregistration(std::string_view body);

}  // namespace http
