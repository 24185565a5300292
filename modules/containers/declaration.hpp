#pragma once
// Reads which services a container declares: by Roster's labels, by registrator's, or as a service
// of Compose.
//
// Fed by:  FollowedContainers.
// Thread:  any; a pure function.
// Holds:   the services are valid. One of a container that does not run may lack its address or port.
// Fails:   a container without a valid name, address and port declares nothing; the message names the
//          label. Any other wrong label is left out.
// Source:  registrator's "Service Object" and "Registry Backends"; Traefik's Consul Catalog provider.

#include "agent/base/model/service.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"
#include "modules/containers/container.hpp"
#include "modules/containers/settings.hpp"

#include <map>
#include <string>
#include <vector>

namespace agent::containers {

struct DeclarationRules {
    Settings config;
    std::string node;
    std::string node_address;
};

struct Declaration {
    std::vector<ServiceDefinition> services;
    // By service id: why a check that the labels ask for cannot run. Such a service must not pass.
    std::map<std::string, std::string> check_faults;
};

coord::Parsed<Declaration> read_declaration(const Container& container,
                                            const DeclarationRules& rules,
                                            sources::LeftOut& left_out);

}  // namespace agent::containers
