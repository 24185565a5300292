#pragma once
// The modules of this program. Only list.cpp knows them.
//
// Read by: main.
// Thread:  any; the result is constant.

#include "agent/extension/program.hpp"

namespace agent::modules {

const extension::Program& program();

}  // namespace agent::modules
