#pragma once
// An alias check has the health of another instance, or of a node.
//
// Fed by:  CheckRunner, every second; Catalog.
// Thread:  agent.
// Holds:   what is drained, lost or not registered is critical. The check never counts itself. Its
//          output has no output of other checks, which its readers may have no right to see.
// Source:  Consul's alias check.

#include "agent/base/model/check.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/following/following.hpp"
#include "coord/base/async.hpp"

#include <memory>
#include <string>

namespace agent::checks {

class AliasCheck : public Probe {
public:
    // `following` is null if the catalog has everything.
    AliasCheck(const catalog::Catalog& catalog,
               following::Following* following,
               std::string own_node,
               CheckDefinition check);

    coord::Task<ProbeResult> run() override;

private:
    [[nodiscard]] bool has_instance(const catalog::ServiceView* service) const;
    coord::Task<std::shared_ptr<const catalog::ServiceView>> find_service();
    coord::Task<void> follow(following::Subject::Kind kind, std::string name);
    [[nodiscard]] CheckStatus judge(const NodeRecord* node, const InstanceRecord& instance) const;

    const catalog::Catalog& catalog_;
    following::Following* following_;
    CheckDefinition check_;
    std::string node_;
    bool is_here_;
    std::string service_;  // the name under which the instance was last found
};

}  // namespace agent::checks
