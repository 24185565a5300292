#pragma once
// Validates all services and checks: each field, and the combination of fields.
//
// Fed by:  Registrations, config (files), http (registrations in the catalog), CheckRunner
//          (before it runs a saved check, as the rules may have changed).
// Thread:  any; pure functions.
// Holds:   the size of a field is checked before its content. Only files of this host may name unix
//          sockets.
// Fails:   returns an error message; empty if the check is valid.
// Source:  Consul's CheckType.Validate, for the error messages.

#include "agent/base/model/service.hpp"

#include <string>

namespace agent {

// Returns Consul's error message for a 400 response; empty if the definition is valid.
std::string validate(const ServiceDefinition& service);
std::string validate(const CheckDefinition& check);

// Without the prefix "Invalid check: ".
std::string find_fault(const CheckDefinition& check);
// Validates a check in the catalog, which no agent runs. It need not have a target, but must not
// harm the program that runs it.
std::string find_fault_of_external(const CheckDefinition& check);

}  // namespace agent
