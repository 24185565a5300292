#pragma once
// The module that pushes instances to gRPC clients and to Envoy: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace agent::xds {

void attach(extension::Program& program);

}  // namespace agent::xds
