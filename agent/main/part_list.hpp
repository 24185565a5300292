#pragma once
// Lists the parts of an agent in the order in which they start, and builds those that no other part
// refers to. They stop in reverse, and get all publications in this order.
//
// Read by: build_agent().

#include "agent/main/observation.hpp"

namespace agent::main {

struct Groups {
    const Identity& self;
    const Knowledge& known;
    const OwnServices& own;
    const Outputs& outputs;
    const Duties& duties;
    Observation& observation;
};

void list_parts(const Groups& groups);

}  // namespace agent::main
