#pragma once
// The checks that a session depends on: those of its node, and of services there.
//
// Fed by:  http, when a session is created; SessionKeeper.
// Thread:  agent. Only reads the catalog.

#include "agent/consul/session.hpp"
#include "agent/discovery/catalog/catalog.hpp"

#include <optional>
#include <string>

namespace agent::consul {

// Returns why the session must end, or nothing.
std::optional<std::string> failed_check(const Session& session, const catalog::Catalog& catalog);

// Finds the service of each check that is not the node's own. Returns Consul's error message if the
// node or a check is missing or critical.
std::optional<std::string> resolve_checks(Session& session, const catalog::Catalog& catalog);

}  // namespace agent::consul
