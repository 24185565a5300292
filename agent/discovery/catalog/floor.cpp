#include "agent/discovery/catalog/floor.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

constexpr unsigned whole_percent = 100;
constexpr std::chrono::minutes recent_for{10};
constexpr std::size_t recent_max = 100'000;

bool has_role(const InstanceView& instance) {
    return std::ranges::any_of(instance.record.tags(), is_role);
}

unsigned floor_of(const InstanceView& instance, unsigned otherwise) {
    if (!instance.has_settings()) return otherwise;
    const auto meta = instance.record.meta();
    const auto own = meta.find(std::string(floor_key));
    return own == meta.end() ? otherwise : parse_floor(own->second).value_or(otherwise);
}

}  // namespace

bool may_be_kept(const InstanceView& instance) {
    return instance.may_be_failing_wrongly() && !instance.is_held() &&
           instance.record.port() != 0 && !instance.has_priority() && !has_role(instance) &&
           !instance.has_zero_share();
}

Floor::Floor(unsigned percent)
    : percent_(percent), tests_({.hold_max = std::chrono::hours(24 * 365 * 10)}) {}

void Floor::Recent::forget_old(Guard::TimePoint at) {
    if (at - since_ < recent_for) return;
    sets_[1] = std::exchange(sets_[0], {});
    if (at - std::exchange(since_, at) >= 2 * recent_for) sets_[1].clear();
}

void Floor::Recent::add(const std::string& service,
                        const InstanceView& instance,
                        Guard::TimePoint at) {
    forget_old(at);
    if (sets_[0].size() < recent_max)
        sets_[0].emplace(service, instance.record.znode(), instance.record.registered_ms());
}

bool Floor::Recent::take(const std::string& service,
                         const InstanceView& instance,
                         Guard::TimePoint at) {
    forget_old(at);
    if (sets_[0].empty() && sets_[1].empty()) return false;
    const std::tuple key(
        service, std::string(instance.record.znode()), instance.record.registered_ms());
    return sets_[0].erase(key) + sets_[1].erase(key) > 0;
}

// An instance stays known until it passes or starts anew, also while it is drained or its port is closed.
void Floor::note(const std::string& service, const Instances::Change& change, Guard::TimePoint at) {
    const auto& [before, after] = change;
    const auto percent = after == nullptr ? 0 : floor_of(*after, percent_);
    const auto known = services_.find(service);
    if (percent == 0 && known == services_.end()) return;
    const std::string znode(change.either().record.znode());
    const bool was_known = known != services_.end() && known->second.contains(znode);
    if (percent > 0 && before != nullptr && has_role(*before) && !has_role(*after))
        demoted_.add(service, *after, at);
    const bool has_failed =
        percent > 0 && !after->is_healthy() && !has_role(*after) &&
        (before == nullptr ? vanished_.take(service, *after, at)
                           : (was_known || before->is_healthy()) &&
                                 (before->is_starting() || !after->is_starting()));
    if (has_failed && !demoted_.take(service, *after, at)) {
        auto& failed = services_[service][znode];
        failed.percent = percent;
        failed.may_be_kept = may_be_kept(*after);
        return;
    }
    if (has_failed) demoted_.add(service, *after, at);
    if (!was_known) return;
    known->second.erase(znode);
    if (after == nullptr) vanished_.add(service, *before, at);
}

// Leaves out the failed instances that accept no connections. Returns how many the floor needs.
std::size_t
Floor::count_lacking(const std::string& service, Failures& failures, const Instances& now) {
    unsigned percent = 0;
    std::size_t failing = 0;
    for (auto& [znode, failed] : failures) {
        if (failed.is_tested && !tests_.has(service, znode)) failed = {.has_refused = true};
        if (!failed.may_be_kept) continue;
        percent = std::max(percent, failed.percent);
        ++failing;
    }
    if (failing == 0) return 0;
    const auto serving =
        static_cast<std::size_t>(std::ranges::count_if(now, &InstanceView::is_in_use));
    const auto wanted = ((serving + failing) * percent + whole_percent - 1) / whole_percent;
    return wanted - std::min(wanted, serving);
}

Instances Floor::apply(const std::string& service,
                       Instances now,
                       const Instances& before,
                       Guard::TimePoint at) {
    auto known = services_.find(service);
    const bool was_needed =
        known != services_.end() &&
        std::ranges::any_of(known->second, [](const auto& one) { return one.second.is_tested; });
    for (const auto& change : now.changes_since(before)) note(service, change, at);
    known = services_.find(service);
    if (known == services_.end()) return now;
    auto& failures = known->second;
    auto lacking = count_lacking(service, failures, now);
    if (lacking == 0 && !was_needed && !failures.empty()) return now;
    std::vector<const InstanceView*> goes;
    std::vector<InstanceView> comes;
    for (const auto& instance : now) {
        if (!instance.is_kept() && instance.is_healthy()) continue;
        const auto failed = failures.find(instance.record.znode());
        const bool is_needed =
            failed != failures.end() && failed->second.may_be_kept && lacking > 0;
        if (failed != failures.end()) failed->second.is_tested = is_needed;
        if (is_needed) {
            --lacking;
            // No agent tells at once that the port of an external instance has closed.
            tests_.hold(
                service, instance, at, instance.record.external() || failed->second.has_refused);
        }
        const bool is_kept = is_needed && tests_.find(service, instance.record.znode()) != nullptr;
        if (is_kept == instance.is_kept()) continue;
        goes.push_back(&instance);
        comes.emplace_back(instance).set(Reason::kept, is_kept);
    }
    tests_.release_if(service, [&](const InstanceView& instance) {
        const auto failed = failures.find(instance.record.znode());
        return failed == failures.end() || !failed->second.is_tested;
    });
    if (failures.empty()) services_.erase(known);
    return goes.empty() ? now : now.changed(goes, std::move(comes));
}

}  // namespace agent::catalog
