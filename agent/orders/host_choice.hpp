#pragma once
// Finds the hosts that an order is for, and how many of them may act at once.
//
// A term is `service=web`, `tag=canary`, `zone=a`, `meta.KEY=VALUE`, `host=web-1`, the name of a host
// alone, or `all`. A value may have several alternatives (`a,b`), and each may end with `*`. Terms
// with the same key are alternatives as well. A host must match all keys.
//
// Fed by:  Orders, with the catalog.
// Thread:  any; pure functions.
// Fails:   an error message for a malformed term or batch, an unknown host, or if no host matches.

#include "agent/catalog/saved_catalog.hpp"
#include "agent/orders/placement.hpp"
#include "agent/overview/bulletins.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::orders {

inline constexpr std::size_t terms_max = 10'000;  // with their alternatives

struct Fleet {
    const catalog::SavedCatalog& catalog;
    const std::vector<overview::AbsentHost>& absent;
    // If set, only these hosts count, and there may be no terms.
    std::function<bool(const std::string& host)> is_eligible = {};
    // Whether the order would reboot this host.
    std::function<bool(const std::string& host)> reboots = [](const auto&) { return false; };
};

// Returns the order with its hosts, its batch and its groups. An absent host is in `away` if it may
// match. If it was named, it is among the hosts instead, unless the fleet has `is_eligible`.
Parsed<Order> address(Order order, const Targets& targets, const Fleet& fleet);

}  // namespace agent::orders
