// Tested by: tests/system/check_kinds_test.py
#include "agent/discovery/checks/alias_check.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/instances.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/following/following.hpp"
#include "agent/discovery/following/subject.hpp"
#include "coord/base/async.hpp"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>

namespace agent::checks {

AliasCheck::AliasCheck(const catalog::Catalog& catalog,
                       following::Following* following,
                       std::string own_node,
                       CheckDefinition check)
    : catalog_(catalog),
      following_(following),
      check_(std::move(check)),
      node_(check_.alias_node.empty() ? own_node : check_.alias_node),
      is_here_(node_ == own_node),
      service_(check_.alias_service) {}

coord::Task<ProbeResult> AliasCheck::run() {
    const auto& id = check_.alias_service;
    co_await follow(following::Subject::Kind::node, node_);
    std::shared_ptr<const catalog::ServiceView> service;
    if (!id.empty()) service = co_await find_service();
    const auto node = catalog_.find_node(node_);
    ProbeResult result;
    if (service)
        result.status = judge(node ? &node->record : nullptr,
                              service->instances.with_id(node_, id).front().record.unpack());
    else if (node && id.empty())
        result.status = judge(&node->record, {});
    else
        result.status.output = node ? "no service has this id" : "the node is not there";
    result.status.output.insert(
        0, fmt::format("Alias of {}{}{}: ", id, id.empty() ? "" : " on ", node_));
    co_return result;
}

bool AliasCheck::has_instance(const catalog::ServiceView* service) const {
    return !catalog::instances_of(service).with_id(node_, check_.alias_service).empty();
}

coord::Task<std::shared_ptr<const catalog::ServiceView>> AliasCheck::find_service() {
    if (auto service = catalog_.find_service(service_); has_instance(service.get())) {
        co_await follow(following::Subject::Kind::service, service_);
        co_return service;
    }
    co_await follow(following::Subject::Kind::instance, check_.alias_service);
    catalog::SavedCatalog known;
    catalog_.save(known);
    for (const auto& saved : known.services) {
        if (!has_instance(saved.get())) continue;
        auto service = catalog_.find_service(saved->name);  // Only here, held ones are marked.
        if (!has_instance(service.get())) continue;
        service_ = service->name;
        co_return service;
    }
    co_return nullptr;
}

coord::Task<void> AliasCheck::follow(following::Subject::Kind kind, std::string name) {
    if (following_ == nullptr || is_here_) co_return;
    const following::Subject subject(kind, name);
    co_await following_->know(subject, following::Keep::followed);
}

CheckStatus AliasCheck::judge(const NodeRecord* node, const InstanceRecord& instance) const {
    if (instance.drain || (node != nullptr && node->drain)) return {Health::critical, "drained"};
    auto checks = instance.checks;
    if (node != nullptr) checks.insert(checks.end(), node->checks.begin(), node->checks.end());
    CheckStatus worst{Health::passing, "all checks pass"};
    for (const auto& [other, status] : checks) {
        if (status.health <= worst.health || (is_here_ && other.id == check_.id)) continue;
        worst = {status.health, fmt::format("check {} is {}", other.id, format(status.health))};
    }
    return worst;
}

}  // namespace agent::checks
