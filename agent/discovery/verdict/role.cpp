#include "agent/discovery/verdict/role.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace agent::verdict {
namespace {

using catalog::InstanceView;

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
    bool is_other_first = false;  // it waits for the tag, and stands before `own`
    bool is_successor_healthy = false;

    void add_other(const InstanceView& instance, const RoleRecord& role) {
        const auto name = instance.record.znode();
        if (name == role.successor) is_successor_healthy = instance.is_healthy();
        if (is_waiting(instance, role.tag)) {
            stale.emplace_back(name);
            is_other_first = is_other_first || own == nullptr;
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
    return holders;
}

void review_replaced(Role& role, const Holders& holders, Role::Time now) {
    const auto* const own = holders.own;
    const bool is_holder = own != nullptr && has_tag(*own, role.record.tag);
    role.is_withheld = holders.serving != nullptr || (holders.is_other_first && !is_holder);
    const bool waits = own != nullptr && is_waiting(*own, role.record.tag);
    if (waits && holders.serving != nullptr)
        role.holder =
            fmt::format("{} on {}", holders.serving->record.id(), holders.serving->record.node());
    const bool claims = is_holder || waits;
    if (role.is_replica && claims) role.promoted_at = now;
    role.is_replica = own != nullptr && own->is_healthy() && !claims;
    const bool is_promoted = role.promoted_at && now - *role.promoted_at < role_settles_in;
    const bool may_settle = is_promoted || holders.is_successor_healthy;
    if (is_holder && !role.is_withheld && may_settle)
        role.settles_at = is_promoted ? now : role.settles_at.value_or(now + role_settles_in);
    else
        role.settles_at.reset();
}

}  // namespace

void review(Role& role,
            const catalog::Instances& instances,
            std::string_view node,
            const std::string& life,
            Role::Time now) {
    auto& record = role.record;
    role.is_withheld = false;
    role.holder.clear();
    const auto holders = find_holders(record, instances, node);
    if (holders.other != nullptr && !record.held_in.empty()) {
        if (record.held_in != life || holders.own == nullptr || holders.own->is_failing())
            record.successor = holders.other->record.znode();
        record.held_in.clear();
        record.stale.clear();
    }
    if (!record.successor.empty()) review_replaced(role, holders, now);
    if (role.settles_at && now >= *role.settles_at)
        role = {{record.service, record.id, record.tag}};
    if (holders.other == nullptr && holders.own != nullptr && has_tag(*holders.own, record.tag)) {
        record.held_in = life;
        // A successor that returns waits for a moment as well, and is not stale.
        if (record.successor.empty()) record.stale = holders.stale;
    }
}

}  // namespace agent::verdict
