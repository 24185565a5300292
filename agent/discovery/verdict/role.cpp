#include "agent/discovery/verdict/role.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace agent::verdict {
namespace {

using catalog::InstanceView;

constexpr std::size_t remembered_max = 64;  // former primaries of one role, and its replicas

// Whether its checks give it the tag, which it lacks.
bool is_waiting(const InstanceView& instance, const std::string& tag) {
    if (!instance.is_healthy() || has_tag(instance, tag)) return false;
    std::vector<std::string> tags;
    apply_tag_checks(instance.record.checks(), tags);
    return std::ranges::any_of(tags,
                               [&](const auto& one) { return catalog::is_same_name(one, tag); });
}

// The instances of a service, as the one with this role sees them.
struct Holders {
    const InstanceView* own = nullptr;
    const InstanceView* other = nullptr;    // with the tag, and not stale
    const InstanceView* serving = nullptr;  // the same, and healthy
    std::vector<std::string> stale;
    std::vector<std::string> replicas;
    bool is_other_first = false;  // it waits for the tag, and stands before `own`
    bool is_successor_healthy = false;

    void add_other(const InstanceView& instance, const RoleRecord& role) {
        const auto name = instance.record.znode();
        if (name == role.successor) is_successor_healthy = instance.is_healthy();
        if (is_waiting(instance, role.tag)) {
            stale.emplace_back(name);
            is_other_first = is_other_first || own == nullptr;
        } else if (!has_tag(instance, role.tag)) {
            replicas.emplace_back(name);
        }
        if (!has_tag(instance, role.tag)) return;
        if (std::ranges::count(role.stale, name) > 0) {
            stale.emplace_back(name);
            return;
        }
        other = &instance;
        if (instance.is_healthy()) serving = &instance;
    }
};

Holders find_holders(const RoleRecord& role, const catalog::Instances& all, std::string_view node) {
    Holders holders;
    for (const auto& instance : all) {
        if (instance.record.node() != node || instance.record.id() != role.id)
            holders.add_other(instance, role);
        else if (!instance.is_held())
            holders.own = &instance;
    }
    for (auto* names : {&holders.stale, &holders.replicas})
        names->resize(std::min(names->size(), remembered_max));
    return holders;
}

void note_claim(Role& role, Role::Claim claim, Role::Time now) {
    using Claim = Role::Claim;
    const auto before = std::exchange(role.claim, claim);
    if (before == claim) return;
    role.settles_at.reset();
    if (claim == Claim::replica) {
        const bool is_demoted = before == Claim::primary;
        role.is_replica_from = is_demoted ? now : now + usual_start_lasts;
        role.settles_at = now + (is_demoted ? role_settles_in : slow_start_lasts);
    } else if (claim == Claim::primary && before == Claim::replica && now >= role.is_replica_from) {
        role.promoted_at = now;
    }
}

// A promotion counts if the successor goes at about the same time. Otherwise it was a slow start.
void settle_as_primary(Role& role, const Holders& holders, Role::Time now) {
    const bool is_alone = !role.is_withheld && has_tag(*holders.own, role.record.tag);
    const bool is_promoted = role.promoted_at && now - *role.promoted_at < role_settles_in;
    if (is_alone && is_promoted)
        role.settles_at = now;
    else if (!is_alone || !holders.is_successor_healthy)
        role.settles_at.reset();
    else if (!role.settles_at)
        role.settles_at = now + role_settles_in;
}

void review_replaced(Role& role, const Holders& holders, Role::Time now) {
    const auto* const own = holders.own;
    const bool is_holder = own != nullptr && has_tag(*own, role.record.tag);
    role.is_withheld = holders.serving != nullptr || (holders.is_other_first && !is_holder);
    if (own == nullptr || !own->is_healthy()) return note_claim(role, Role::Claim::unknown, now);
    if (!is_holder && !is_waiting(*own, role.record.tag))
        return note_claim(role, Role::Claim::replica, now);
    note_claim(role, Role::Claim::primary, now);
    settle_as_primary(role, holders, now);
    if (!is_holder && holders.serving != nullptr)
        role.holder =
            fmt::format("{} on {}", holders.serving->record.id(), holders.serving->record.node());
}

}  // namespace

bool awaits_replica(const RoleRecord& role, const catalog::Instances& instances) {
    const auto is_back = [&](const InstanceView& instance) {
        return std::ranges::count(role.replicas, instance.record.znode()) > 0 &&
               !instance.is_held() && !is_waiting(instance, role.tag);
    };
    return std::cmp_less(std::ranges::count_if(instances, is_back), role.replicas.size());
}

void review(Role& role,
            const catalog::Instances& instances,
            std::string_view node,
            const std::string& boot_and_session,
            Role::Time now) {
    auto& record = role.record;
    role.is_withheld = false;
    role.holder.clear();
    const auto holders = find_holders(record, instances, node);
    if (holders.other != nullptr && !record.held_in.empty()) {
        if (record.held_in != boot_and_session || holders.own == nullptr ||
            !holders.own->is_healthy())
            record.successor = holders.other->record.znode();
        record.held_in.clear();
        record.stale.clear();
        record.replicas.clear();
    }
    if (!record.successor.empty()) review_replaced(role, holders, now);
    if (role.settles_at && now >= *role.settles_at)
        role = {{record.service, record.id, record.tag}};
    if (holders.other == nullptr && holders.own != nullptr && has_tag(*holders.own, record.tag)) {
        record.held_in = boot_and_session;
        record.replicas = holders.replicas;
        // A successor waits for a moment as well, when it returns or is promoted, and is not stale.
        if (record.successor.empty() && holders.own->is_healthy()) record.stale = holders.stale;
    }
}

}  // namespace agent::verdict
