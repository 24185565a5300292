#pragma once
// Says in a sentence or two whether everything is well.
//
// Fed by:  Picture, with its finished lists.
// Thread:  any; a pure function.

#include "agent/status/overview/overview.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace agent::overview {

// "ledger and payments have no instance in service. The core can lose one more server."
// `hides_services`: there may be services that the reader does not see.
std::string headline(const Overview& overview, bool hides_services = false);

// "a", "a and b", "a, b and 3 more". `all` also counts those for which the list had no room.
std::string name_some(const std::vector<std::string>& names, std::size_t all = 0);

}  // namespace agent::overview
