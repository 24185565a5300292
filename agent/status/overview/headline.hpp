#pragma once
// Says in a sentence or two whether everything is well.
//
// Fed by:  Picture, with its finished lists.
// Thread:  any; a pure function.

#include "agent/status/overview/overview.hpp"

#include <string>

namespace agent::overview {

// "ledger and payments have no instance in service. The core can lose one more server."
// `hides_services`: there may be services that the reader does not see.
std::string headline(const Overview& overview, bool hides_services = false);

}  // namespace agent::overview
