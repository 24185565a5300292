#pragma once
// A duty of the master: notices an external source that no agent follows any more. Its instances
// stay in the answers.
//
// Fed by:  Catalog, with the nodes; the core, with the lock of each.
// Read by: `roster status`, through the master's problems.
// Thread:  agent.
// Holds:   a lock that is empty for a moment, as at a restart, is no problem. A session outlives
//          a restart, so every agent leaves the locks of nodes that it no longer follows.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"

#include <map>
#include <set>
#include <string>

namespace agent::sources {

class AbandonedSources {
public:
    // `own_nodes`: those of the sources that this agent follows.
    AbandonedSources(coord::Client& client,
                     const catalog::Catalog& catalog,
                     std::set<std::string> own_nodes);

    void begin();
    void end();
    void stop() { leaving_.stop(); }
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    void note(const NodeRecord& node);
    coord::Task<void> look_at_locks(coord::Loop::Run run);
    coord::Task<void> leave_former_locks(coord::Loop::Run run);

    coord::Client& client_;
    const catalog::Catalog& catalog_;
    const std::set<std::string> own_nodes_;
    std::map<std::string, int> empty_looks_;  // in a row, by node
    bool has_nodes_ = false;                  // those of the saved catalog, too
    coord::Loop looking_;
    coord::Loop leaving_;
};

}  // namespace agent::sources
