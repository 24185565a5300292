#pragma once
// Detects another host with this host's node id: both were cloned from one image.
//
// Fed by:  Catalog's publications.
// Read by: operators, in the log.
// Thread:  agent.
// Holds:   of two hosts with the same id, the later one gets a new id. A host with another name at
//          our own address is this host under its former name.

#include "agent/discovery/catalog/views.hpp"
#include "coord/base/fault.hpp"

#include <functional>
#include <memory>
#include <string_view>

namespace agent::catalog {

class ClonedHost {
public:
    static constexpr bool raises_faults = true;

    using FindNode = std::function<std::shared_ptr<const NodeView>(std::string_view name)>;

    // `forget_id` makes the next start create a new id; empty if the configuration sets the id.
    ClonedHost(NodeRecord self, FindNode find_node, std::function<void()> forget_id);

    void publish(const Publication& publication);

private:
    [[nodiscard]] bool is_clone(const NodeView& other) const;

    const NodeRecord self_;
    const FindNode find_node_;
    const std::function<void()> forget_id_;
    bool is_noticed_ = false;
    coord::Fault fault_{"agent", "node_id_shared", coord::Severity::notice};
};

}  // namespace agent::catalog
