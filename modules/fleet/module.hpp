#pragma once
// The module with jobs, sets of files, repair, and the coordination of programs: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace agent::fleet {

void attach(extension::Program& program);

}  // namespace agent::fleet
