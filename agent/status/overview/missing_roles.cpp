#include "agent/status/overview/missing_roles.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/status/overview/excuse.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/service_sum.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace agent::overview {
namespace {

// `all_sites` may be null.
bool is_role_served(const catalog::ServiceView& home,
                    const catalog::ServiceView* all_sites,
                    const verdict::Question& question) {
    const auto serves_here = [&](const auto& one) { return is_in(judge(one, question)); };
    const auto* const abroad = all_sites == nullptr ? nullptr : all_sites->abroad.get();
    const bool is_barred = abroad != nullptr && abroad->home.is_barred;
    if (!is_barred && std::ranges::any_of(home.instances, serves_here)) return true;
    if (abroad == nullptr) return false;
    // A name that leads nowhere has a line of its own.
    const auto can_serve = [](const auto& part) {
        return part.is_listed && part.healthy > 0 && !part.standing.is_drained;
    };
    if (is_barred && std::ranges::none_of(abroad->parts, can_serve)) return true;
    return std::ranges::any_of(select(*all_sites, question), [](const auto& choice) {
        return is_in(choice.rule) && choice.instance->is_healthy();
    });
}

// Returns nothing if no check decides about the tag any more.
std::optional<MissingRole>
examine_role(const catalog::ServiceView& home, const std::string& tag, std::optional<Now> lost) {
    using std::chrono::milliseconds;
    constexpr milliseconds interval_max = std::chrono::seconds(30);
    constexpr milliseconds published_within = std::chrono::seconds(3);
    MissingRole role{.tag = tag};
    const catalog::InstanceView* oldest = nullptr;  // of the instances that could get the role
    milliseconds move_lasts{0};
    milliseconds start_lasts = start_lasts_min;
    for (const auto& instance : home.instances) {
        if (catalog::has_tag(instance, tag)) {
            role.has_holder = true;
            role.is_drained = role.is_drained || instance.is_drained();
        }
        for (const auto& [check, status] : instance.record.checks()) {
            if (!catalog::is_same_name(check.tag, tag)) continue;
            if (oldest == nullptr || instance.changed_at < oldest->changed_at) oldest = &instance;
            move_lasts =
                std::max(move_lasts, std::min(check.interval, interval_max) + published_within);
            start_lasts = std::max(start_lasts, check.start_period + move_lasts);
        }
    }
    if (oldest == nullptr) return std::nullopt;
    role.since_ms = lost ? lost->day_ms : oldest->since_ms;
    const bool is_move = lost && std::chrono::ceil<CoarseTicks>(lost->steady) >= oldest->changed_at;
    role.due = is_move ? lost->steady + move_lasts : oldest->changed_at + start_lasts;
    return role;
}

}  // namespace

void MissingRoles::apply(const catalog::Change<catalog::ServiceView>& change,
                         const catalog::ServiceView* home,
                         const verdict::Question& question,
                         Now now) {
    const auto& name = change.either().name;
    for (const auto& [before, after] : catalog::changed_instances(change)) {
        if (after == nullptr) continue;
        for (const auto& [check, status] : after->record.checks())
            if (!status.output.empty() && is_role(check.tag))
                roles_[name].tags.insert(fold_case(check.tag));
    }
    const auto found = roles_.find(name);
    if (found == roles_.end()) return;
    missing_.erase(name);
    auto& roles = found->second;
    if (roles.are_filled) {
        roles.lost = now;
        roles.precedes_work = false;
    }
    std::erase_if(roles.tags, [&](const std::string& tag) {
        if (home == nullptr) return true;
        auto with_tag = question;
        with_tag.tags = {tag};
        if (is_role_served(*home, change.after.get(), with_tag)) return false;
        auto role = examine_role(*home, tag, roles.lost);
        if (!role) return true;
        role->precedes_work = roles.precedes_work;
        missing_.try_emplace(name, std::move(*role));
        return false;
    });
    // A drain often comes before a switch, which then gets its usual time.
    const auto missing = missing_.find(name);
    roles.are_filled = missing == missing_.end() || missing->second.is_drained;
    if (roles.tags.empty()) roles_.erase(found);
}

void MissingRoles::apply(const gate::PlannedWork& before, const gate::PlannedWork& after, Now now) {
    // The work in an agent's first list may have begun before the role was lost.
    if (!std::exchange(has_seen_work_, true)) return;
    for (auto& [name, role] : missing_) {
        const bool work_begins = before.find_service(name, now.day_ms) == nullptr &&
                                 after.find_service(name, now.day_ms) != nullptr;
        if (work_begins && !role.is_drained && now.steady >= role.due)
            roles_.at(name).precedes_work = role.precedes_work = true;
    }
}

Line describe_missing(const std::string& service, const MissingRole& role, const ServiceSum& sum) {
    // If no instance has the tag, they all look well. Only the journal shows which one has lost it.
    const std::string command = role.has_holder ? "roster services " : "roster journal ";
    return {.subject = Subject::service,
            .name = service,
            .level = Level::down,
            .all = sum.all,
            .why = "no instance in service has the tag " + role.tag,
            .since_ms = role.since_ms,
            .next = command + shell_argument(service),
            .problem = role_is_unclear,
            .about = role.tag + "." + fold_case(service),
            .is_under_way = true};  // Its programs may be electing one, so the alert waits.
}

std::optional<std::int64_t> excuse_missing(const MissingRole& role,
                                           const ServiceSum& sum,
                                           const gate::Permit* permit,
                                           Now now) {
    if (sum.has_fault || role.precedes_work) return std::nullopt;
    if (role.is_drained) return 0;
    const auto due_ms = now.steady < role.due ? now.day_ms_at(role.due) : 0;
    const auto until_ms =
        std::max({due_ms, sum.until_ms, permit == nullptr ? 0 : permit->until_ms});
    return until_ms != 0 ? std::optional(until_ms) : std::nullopt;
}

}  // namespace agent::overview
