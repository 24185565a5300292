#pragma once
// The drains on hosts without an agent. On other hosts, the agent publishes them.
//
// Fed by:  CatalogTree, with the znodes below /roster/drained.
// Read by: CatalogTree, for each instance that no agent registered.
// Thread:  agent. Pure.
// Holds:   a list is parsed only when an instance needs it: most belong to hosts with agents.
// Fails:   a malformed list is skipped and counted, and the previous drains stay.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "coord/recipe/skipped_znodes.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace agent::catalog {

class AgentlessDrains {
public:
    explicit AgentlessDrains(coord::SkippedZnodes& skipped) : skipped_(skipped) {}

    void put(const std::string& node, const coord::CachedZnode& znode);
    // For a list that is withheld.
    void assume(const std::string& node, registry::Drained drained);
    void forget(const std::string& node);
    // Sets or clears the instance's drain, unless the system that it comes from drains it.
    // `is_changed`: the drains on its host may have changed.
    void apply(InstanceView& instance, bool is_changed);
    // The znode of a node has the drain of its host. While that znode is unreadable or has not
    // arrived, the list counts in its place.
    void assume_without_node(InstanceView& instance, bool has_node);
    // Whether a removed instance was drained. Its host may have had an agent.
    [[nodiscard]] bool has(const PackedRecord& instance);
    // The same, unless the list is older than this view of the instance, as after a restore.
    [[nodiscard]] bool has_since(const InstanceView& instance);

private:
    struct Host {
        std::string path;
        std::optional<std::string> unread;
        registry::Drained drained;
        std::int64_t modified_ms = 0;
        CatalogIndex modify_index{};  // 0: not known
    };

    void read(Host& host);

    coord::SkippedZnodes& skipped_;
    std::map<std::string, Host, std::less<>> hosts_;
};

}  // namespace agent::catalog
