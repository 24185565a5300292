#pragma once
// The marks of a node whose instances an agent copies from Kubernetes or Consul.

#include "agent/base/model/service.hpp"

namespace agent {

// In the metadata of a source's node, with the scope of the source.
inline constexpr const char* source_scope_key = "roster-import";
// In the metadata of its further nodes, with its name.
inline constexpr const char* source_node_key = "roster-imported-by";

inline bool is_imported(const NodeRecord& node) {
    return node.meta.contains(source_scope_key) || node.meta.contains(source_node_key);
}

}  // namespace agent
