#pragma once
// The name that a site gets from a datacenter, or from what a user has typed.
//
// Thread:  any; a pure function.
// Holds:   dc_two becomes dc-two, because earlier releases ignore a site with an underscore.

#include <algorithm>
#include <string>

namespace agent::sites {

inline std::string with_hyphens(std::string name) {
    std::ranges::replace(name, '_', '-');
    return name;
}

}  // namespace agent::sites
