#pragma once
// Keeps the instances of another system in the tree, on nodes without an agent.
//
// Fed by:  a source, with the instances that should exist; Catalog, with those that do.
// Read by: Registrar, which writes them.
// Thread:  agent.
// Holds:   of the agents that follow a source, one is elected and writes. It writes only while its
//          source is current, and otherwise makes way for the next. The znodes are persistent, and
//          only differences are written, so a new writer changes no answer. Whatever somebody else
//          changes, even an earlier writer, is corrected. Instances without the source's mark stay.
//          The source's own node always exists. Further nodes come and go with the other system's.
//          If a complete list lacks too many instances, they stay without their roles, for as long as
//          a guard holds them.
// Fails:   problems(). A failed write is retried after a second.

#include "agent/base/model/imported_node.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/guard_probes.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/election.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::sources {

// The node of the bridge to Consul. It has no instances: they are on its further nodes.
inline constexpr const char* bridge_node = "consul-bridge";

inline constexpr const char* source_locks_root = "/roster/imports";

// The lock of the agents that follow the source of this node.
inline std::string source_lock(std::string_view node) {
    return std::string(source_locks_root) + "/" + escape_component(node);
}

using InstanceChanges = std::map<std::string, std::optional<InstanceRecord>>;  // by path
using NodeChanges = std::map<std::string, std::optional<NodeRecord>>;          // by name
using UnreadyChanges = std::map<std::string, bool>;  // by path: whether it is listed as not ready

struct SourceOptions {
    std::string node;
    std::string source;       // its table in roster.toml: "kubernetes"
    std::string scope;        // which instances it takes; all agents that follow it must agree
    std::string advice = {};  // appended if another node has its name
};

class ExternalSource {
public:
    ExternalSource(coord::Client& client,
                   registry::Registrar& registrar,
                   const catalog::Catalog& catalog,
                   SourceOptions given);

    // `elected` is called when this agent becomes the writer. Its source may have missed changes
    // without knowing, so it must list again, and then call set_current().
    void start(std::function<void()> elected);
    void stop();
    // An instance that names no node is on the source's own.
    // `is_from_list`: the source has not told of these removals; its complete list lacks the instances.
    void take(const InstanceChanges& changes, bool is_from_list);
    // An instance that is not ready gets no znode, but is not missing. Call this before take().
    void take_unready(const UnreadyChanges& changes);
    void take_nodes(const NodeChanges& changes);
    // Call it when the source has given all instances, and follows their changes. `address`: of the
    // other system.
    void set_current(std::string address);
    // `has_failed`: another agent should take over.
    void set_outdated(bool has_failed);
    void publish(const catalog::Publication& publication);

    // Whether it is elected, and its source has ever been current.
    [[nodiscard]] bool is_writer() const { return is_elected_ && !node_.address.empty(); }
    [[nodiscard]] bool may_write() const;
    [[nodiscard]] Problems problems() const;

private:
    [[nodiscard]] bool is_own(const NodeRecord& node) const;
    void note(const NodeRecord& node);
    [[nodiscard]] bool is_own(const catalog::InstanceView& instance) const;
    void begin_if_allowed();
    void hold_missing();
    void write_released();
    [[nodiscard]] net::HostPort place_of(const InstanceRecord& instance) const;
    void note(const catalog::InstanceView& instance);
    void write_soon();
    coord::Task<void> write_waiting();
    [[nodiscard]] bool is_unseen(const std::string& path, const std::string& node) const;
    void write_unseen();
    coord::Task<registry::Verdict> write(std::string path, std::string node);
    coord::Task<registry::Verdict> write_node(std::string name);
    void resign_soon();

    coord::Client& client_;
    registry::Registrar& registrar_;
    const catalog::Catalog& catalog_;
    NodeRecord node_;
    const std::string source_;
    const std::string advice_;
    std::optional<coord::Election> election_;
    boost::asio::steady_timer resignation_;
    bool is_elected_ = false;
    bool is_current_ = false;
    bool has_failed_ = false;
    bool is_writing_ = false;  // everything has been compared since may_write() became true

    std::map<std::string, InstanceRecord> wanted_;  // by path
    std::map<std::string, NodeRecord> further_;     // by name
    std::map<std::string, std::string> waiting_;    // paths to compare, each with its node
    std::map<std::string, std::string> unseen_;     // the same: written, but not yet in the catalog
    std::set<std::string> in_flight_;
    std::size_t writers_ = 0;
    std::map<std::string, std::string> refusals_;        // by path
    std::map<std::string, catalog::InstanceView> held_;  // by path; all that `guard_` has held
    std::set<std::string> removed_;  // paths that are gone for sure, until that is written
    std::set<std::string> unready_;  // paths
    catalog::Guard guard_;
    catalog::GuardProbes probes_;
    coord::Loop verifying_{client_.io(), "source", {}, [this] { write_unseen(); }};
};

}  // namespace agent::sources
