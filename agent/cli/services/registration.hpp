#pragma once
// Writes a service definition as the body of PUT /v1/agent/service/register.
//
// Fed by:  register, with its flags or a TOML file.
// Thread:  any; a pure function.
// Source:  Consul's HTTP API. Fields that were not given are omitted.

#include "agent/base/model/service.hpp"

#include <string>

namespace agent::cli {

std::string encode_registration(const ServiceDefinition& service);

}  // namespace agent::cli
