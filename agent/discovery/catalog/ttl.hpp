#pragma once
// The TTL of a service's answers in DNS.
//
// Thread:  any; pure functions.

#include "agent/base/config/config_fwd.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <map>
#include <string>

namespace agent::catalog {

using ServiceTtls = std::map<std::string, std::chrono::seconds>;  // as dns.service_ttl

// Returns the TTL configured for the service: by its name, "prefix*" or "*", else `otherwise`.
std::chrono::seconds configured_ttl(const ServiceTtls& configured,
                                    const std::string& service,
                                    std::chrono::seconds otherwise);
// How long a resolver may cache an answer of this agent with any instance of the service.
std::chrono::seconds longest_ttl(const config::DnsConfig& config, const ServiceView& service);

}  // namespace agent::catalog
