#pragma once
// An alias check has the health of another instance, or of a node.
//
// Fed by:  CheckRunner, every second; Registrar for this host, Catalog for others.
// Thread:  agent.
// Holds:   what is drained, lost or not registered is critical. Alias checks of this host's node
//          do not count: they would keep each other critical. The output has no output of other
//          checks, which its readers may have no right to see.
// Source:  Consul's alias check.

#include "agent/base/model/check.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/following/following.hpp"
#include "agent/discovery/following/subject.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace agent::checks {

class AliasCheck : public Probe {
public:
    // `following` is null if the catalog has everything.
    AliasCheck(const registry::Registrar& registrar,
               const catalog::Catalog& catalog,
               following::Following* following,
               CheckDefinition check)
        : registrar_(registrar),
          catalog_(catalog),
          following_(following),
          check_(std::move(check)) {}

    coord::Task<ProbeResult> run() override;

private:
    [[nodiscard]] CheckStatus look_here() const;
    coord::Task<CheckStatus> look_at(std::string node);
    coord::Task<void> follow(following::Subject subject);

    const registry::Registrar& registrar_;
    const catalog::Catalog& catalog_;
    following::Following* following_;
    CheckDefinition check_;
    std::chrono::steady_clock::time_point next_search_;  // for an instance that is not followed
};

}  // namespace agent::checks
