#pragma once
// Corrects and validates the addresses of services and nodes, so that DNS can publish them.
//
// Fed by:  files, units, the registrar and the HTTP API, with registrations; record_json, with
//          znodes.
// Thread:  any; pure functions.
// Holds:   an invalid address is not changed.
// Fails:   find_address_fault() returns an error message; empty if all addresses are valid.

#include "agent/base/model/service.hpp"

#include <string>

namespace agent {

// "[fd00::1]" becomes "fd00::1". "10.0.0.5:8080" also sets the port, unless the service has another
// one. A service that has only `ports` gets its only one, or the one that is marked as the default.
void mend_addresses(ServiceDefinition& service);
void mend_addresses(NodeRecord& node);

// For a host that has a new IP address.
void replace_address(ServiceDefinition& service, const std::string& from, const std::string& to);
void replace_address(CheckDefinition& check, const std::string& from, const std::string& to);

bool lacks_default_port(const ServiceDefinition& service);
std::string find_address_fault(const ServiceDefinition& service);
std::string find_address_fault(const NodeRecord& node);

}  // namespace agent
