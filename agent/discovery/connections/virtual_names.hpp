#pragma once
// A publication: the services whose virtual addresses the kernel redirects now.
//
// Fed by:  Redirector, after the kernel has taken a change.
// Read by: dns, NameLinks, through main::Parts. They answer `.virtual` from this alone.
// Thread:  any: a published value never changes.
// Holds:   a connection to each published address reaches an instance, or is refused at once.

#include "agent/discovery/connections/virtual_address.hpp"

#include <vector>

namespace agent::connections {

// What has changed since the last publication. Only a host with `virtual = true` has any. The first
// comes when the hook is attached or has failed, and has all names, perhaps none. A service keeps
// its name when it has no instance. If the hook is lost, all names go.
struct VirtualNames {
    std::vector<AddressChange> changes;  // by service, which is in lower case
};

}  // namespace agent::connections
