#pragma once
// Says in a sentence or two whether everything is well.
//
// Fed by:  Picture, with its finished lists.
// Thread:  any; a pure function.

#include "agent/status/overview/overview.hpp"

#include <string>

namespace agent::overview {

// "ledger and payments have no instance in service. The core can lose one more server."
std::string headline(const Overview& overview);

}  // namespace agent::overview
