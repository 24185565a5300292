#pragma once
// Notices an external source that no agent follows any more. Its instances stay in the answers.
//
// Fed by:  Catalog, with the nodes; the core, with the lock of each.
// Read by: `roster status`, through the master's problems.
// Thread:  agent.
// Holds:   a lock that is empty for a moment, as at a restart, is no problem. A session outlives
//          a restart, so the agent leaves the locks of nodes that it no longer follows.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>

namespace agent::sources {

class AbandonedSources {
public:
    // `own_nodes`: those of the sources that this agent follows.
    AbandonedSources(coord::Client& client,
                     const catalog::Catalog& catalog,
                     std::set<std::string> own_nodes,
                     std::function<bool()> is_master);

    void stop() { is_stopped_ = true; }
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    void note(const NodeRecord& node);
    coord::Task<void> watch();
    coord::Task<void> leave_former_locks();
    coord::Task<bool> try_to_leave();

    coord::Client& client_;
    const catalog::Catalog& catalog_;
    const std::set<std::string> own_nodes_;
    std::function<bool()> is_master_;
    std::map<std::string, int> empty_looks_;  // in a row, by node
    bool has_nodes_ = false;                  // those of the saved catalog, too
    bool is_watching_ = false;
    bool is_stopped_ = false;
};

}  // namespace agent::sources
