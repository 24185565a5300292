#pragma once
// Keeps a plain ephemeral znode for this host, as programs expect it that know group membership
// from textbooks: /clusterServers/<node>.
//
// Fed by:  `member_path`; the states of the client's session.
// Read by: other programs: Curator's GroupMember, or whoever lists the children.
// Thread:  agent.
// Holds:   the znode exists as long as this agent's session. It has the host's address.
// Fails:   writes that the core refuses are counted, logged and retried after a second.

#include "agent/base/model/service.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/reconciler.hpp"

#include <optional>
#include <string>

namespace agent::registry {

class MemberZnode {
public:
    static constexpr bool has_no_problems = true;

    // `folder`: the parent of the znode.
    MemberZnode(coord::Client& client, const std::string& folder, const NodeRecord& node)
        : writer_(
              client.io(),
              client,
              {},
              [address = node.address](const auto&) { return std::optional(address); },
              [](const auto&) {}) {
        // After a restart, the znode of the same session may still exist.
        writer_.restored(folder + "/" + escape_component(node.name));
    }

    void on_session_state(coord::SessionState state) { writer_.on_session_state(state); }
    void stop() { writer_.stop(); }

private:
    coord::Reconciler writer_;
};

}  // namespace agent::registry
