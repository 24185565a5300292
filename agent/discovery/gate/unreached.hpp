#pragma once
// Which hosts have clients that cannot reach which instances.
//
// Fed by:  the problems `instance_unreachable` in the records of nodes.
// Read by: the gate's rule; the order of a job's hosts.
// Thread:  any; pure functions.
// Holds:   a report names a host, not an instance. One that names no service counts for all there.

#include "agent/discovery/catalog/instance_view.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::gate {

struct Unreached {
    std::string host = {};     // of the instances
    std::string service = {};  // empty: several
    std::int64_t since_ms = 0;

    [[nodiscard]] bool is_about(std::string_view name) const;
};
using UnreachedByClient = std::map<std::string, std::vector<Unreached>>;  // by the clients' host

UnreachedByClient
list_unreached(const std::vector<std::shared_ptr<const catalog::NodeView>>& nodes);

}  // namespace agent::gate
