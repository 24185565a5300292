#pragma once
// The module that registers the containers of Docker and Podman: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace agent::containers {

void attach(extension::Program& program);

}  // namespace agent::containers
