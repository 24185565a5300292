#pragma once
// Lets the line of a flapping instance stand for each of its short failures.
//
// Fed by:  Picture.
// Thread:  any; a pure function.
// Holds:   a service keeps its own line while an instance that does not flap is ill or lacking.
//          Otherwise the lines of its flapping instances take the level of that line.

#include "agent/discovery/catalog/views.hpp"
#include "agent/status/overview/overview.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::overview {

// `find_service` returns null for a service without instances.
void merge_flapping(
    std::vector<Line>& wrong,
    const std::function<const catalog::ServiceView*(const std::string&)>& find_service);

}  // namespace agent::overview
