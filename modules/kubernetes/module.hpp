#pragma once
// The module that registers the pods of a Kubernetes cluster: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace agent::kubernetes {

void attach(extension::Program& program);

}  // namespace agent::kubernetes
