#pragma once
// Reads which services a container declares: by Roster's labels, by registrator's, or as a service
// of Compose.
//
// Fed by:  FollowedContainers.
// Thread:  any; a pure function.
// Holds:   the services are valid. One of a container that does not run may lack its address or port.
// Fails:   a container with an error declares nothing; the message names the label.
// Source:  registrator's "Service Object" and "Registry Backends"; Traefik's Consul Catalog provider.

#include "agent/base/config/settings/sources.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/containers/container.hpp"
#include "coord/base/parsed.hpp"

#include <string>
#include <vector>

namespace agent::containers {

struct DeclarationRules {
    config::ContainersConfig config;
    std::string node;
    std::string node_address;
};

coord::Parsed<std::vector<ServiceDefinition>> read_declaration(const Container& container,
                                                               const DeclarationRules& rules);

}  // namespace agent::containers
