#include "agent/discovery/catalog/floor.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/discovery/catalog/selection.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

constexpr unsigned whole_percent = 100;
constexpr std::chrono::minutes vanished_known_for{10};

// The agent's own checks look at the process and its port, so they are not wrong.
bool tells_of_end(const Check& check) {
    const auto& what = check.definition;
    return check.status.health == Health::critical &&
           (what.id.starts_with(reach_check_prefix) || is_flap_check(check) ||
            what.kind == CheckKind::systemd || is_of_container(what));
}

bool has_role(const InstanceView& instance) {
    return std::ranges::any_of(instance.record.tags(), is_role);
}

unsigned floor_of(const InstanceView& instance, unsigned otherwise) {
    if (!may_have_settings(instance)) return otherwise;
    const auto meta = instance.record.meta();
    const auto own = meta.find(std::string(floor_key));
    return own == meta.end() ? otherwise : parse_floor(own->second).value_or(otherwise);
}

}  // namespace

bool may_be_kept(const InstanceView& instance) {
    if (instance.health != Health::critical || instance.maintenance || instance.draining ||
        instance.hold != Hold::none || instance.record.port() == 0)
        return false;
    const bool has_priority =
        may_have_settings(instance) && instance.record.meta().contains(std::string(priority_key));
    return !has_priority && !has_role(instance) &&
           std::ranges::none_of(instance.record.checks(), tells_of_end);
}

Floor::Floor(unsigned percent)
    : percent_(percent), tests_({.hold_max = std::chrono::hours(24 * 365 * 10)}) {}

bool Floor::has_returned(const std::string& service, const InstanceView& instance) {
    if (vanished_[0].empty() && vanished_[1].empty()) return false;
    const std::tuple key(
        service, std::string(instance.record.znode()), instance.record.registered_ms());
    return vanished_[0].erase(key) + vanished_[1].erase(key) > 0;
}

void Floor::note(const std::string& service, const Instances::Change& change, Guard::TimePoint at) {
    const auto& [before, after] = change;
    const auto known = services_.find(service);
    const bool has_failed =
        after != nullptr && after->health == Health::critical &&
        (before == nullptr ? has_returned(service, *after) : is_serving(*before));
    if (!has_failed && known == services_.end()) return;
    const std::string znode(change.either().record.znode());
    const bool was_known = known != services_.end() && known->second.contains(znode);
    const bool may_stay =
        after != nullptr && (has_failed || was_known) && may_be_kept(*after) &&
        (before == nullptr || (!has_role(*before) && (before->is_starting || !after->is_starting)));
    if (const auto percent = may_stay ? floor_of(*after, percent_) : 0; percent > 0) {
        services_[service][znode].percent = percent;
        return;
    }
    if (!was_known) return;
    known->second.erase(znode);
    if (after != nullptr) return;
    if (at - vanished_since_ >= vanished_known_for) {
        vanished_[1] = std::exchange(vanished_[0], {});
        vanished_since_ = at;
    }
    vanished_[0].emplace(service, znode, before->record.registered_ms());
}

// Forgets the failed instances that accept no connections. Returns how many the floor needs.
std::size_t
Floor::count_lacking(const std::string& service, Failures& failures, const Instances& now) {
    std::erase_if(failures, [&](const auto& one) {
        return one.second.is_tested && !tests_.has(service, one.first);
    });
    unsigned percent = 0;
    for (const auto& [znode, failed] : failures) percent = std::max(percent, failed.percent);
    const auto serving =
        static_cast<std::size_t>(std::count_if(now.begin(), now.end(), is_serving));
    const auto wanted = ((serving + failures.size()) * percent + whole_percent - 1) / whole_percent;
    return wanted - std::min(wanted, serving);
}

Instances Floor::apply(const std::string& service,
                       Instances now,
                       const Instances& before,
                       Guard::TimePoint at) {
    for (const auto& change : now.changes_since(before)) note(service, change, at);
    const auto known = services_.find(service);
    if (known == services_.end()) return now;
    auto& failures = known->second;
    auto lacking = count_lacking(service, failures, now);
    std::vector<const InstanceView*> goes;
    std::vector<InstanceView> comes;
    for (const auto& instance : now) {
        if (!instance.is_kept && instance.health != Health::critical) continue;
        const auto failed = failures.find(instance.record.znode());
        const bool is_needed = failed != failures.end() && lacking > 0;
        if (failed != failures.end()) failed->second.is_tested = is_needed;
        if (is_needed) {
            --lacking;
            // No agent tells at once that the port of an external instance has closed.
            tests_.hold(service, instance, at, instance.record.external());
        }
        const bool is_kept = is_needed && tests_.find(service, instance.record.znode()) != nullptr;
        if (is_kept == instance.is_kept) continue;
        goes.push_back(&instance);
        comes.emplace_back(instance).is_kept = is_kept;
    }
    tests_.release_if(service, [&](const InstanceView& instance) {
        const auto failed = failures.find(instance.record.znode());
        return failed == failures.end() || !failed->second.is_tested;
    });
    if (failures.empty()) services_.erase(known);
    return goes.empty() ? now : now.changed(goes, std::move(comes));
}

}  // namespace agent::catalog
