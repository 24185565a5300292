#pragma once
// The flags that describe a service: --name, --port, --check-http and so on.
//
// Fed by:  `roster register` and `roster run`.
// Thread:  main's.
// Fails:   wrong values are an ApiFailure with exit_usage.

#include "agent/base/model/service.hpp"
#include "agent/cli/api_client.hpp"

#include <string>
#include <variant>
#include <vector>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace agent::cli {

struct ServiceFlags {
    ServiceDefinition definition;  // all but its metadata and checks
    std::vector<std::string> meta;
    CheckDefinition targets;  // those of all --check-… flags that have a field, and the tag
    std::string check_alias;
    std::string check_command;
    std::string check_ttl;
    bool uses_tls = false;
    bool uses_h2c = false;
    std::string interval;
    std::string timeout;
    std::string start_period;
    std::string warm_up;
};

// Returns the option --name.
CLI::Option* add_service_flags(CLI::App& command, ServiceFlags& flags);

std::variant<ServiceDefinition, ApiFailure> read_service(const ServiceFlags& flags);

}  // namespace agent::cli
