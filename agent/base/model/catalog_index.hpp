#pragma once
// The index by which clients tell a newer answer from an older one.

#include "coord/proto/records.hpp"

#include <cstdint>

namespace agent {

// Consul's X-Consul-Index: the newest zxid that touched the result. Never 0 on the wire.
enum class CatalogIndex : std::uint64_t {};

inline CatalogIndex to_index(coord::Zxid zxid) {
    return CatalogIndex{static_cast<std::uint64_t>(static_cast<std::int64_t>(zxid))};
}

}  // namespace agent
