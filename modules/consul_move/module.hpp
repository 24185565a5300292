#pragma once
// The module for a move from Consul, with the bridge and `roster import consul`: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace agent::consul_move {

void attach(extension::Program& program);

}  // namespace agent::consul_move
