// Tested by: tests/system/split_test.py
#include "agent/discovery/registry/warm_up.hpp"

#include <algorithm>
#include <array>

namespace agent::registry {
namespace {

constexpr std::array<std::uint16_t, 4> warm_up_percents{10, 25, 50, 75};

bool shows_restart(const Check& check, bool sees_port) {
    const auto& what = check.definition;
    if (check.status.health != Health::critical) return false;
    if (what.kind == CheckKind::systemd || is_of_container(what) ||
        what.id.starts_with(reach_check_prefix))
        return true;
    const bool is_added_by_agent = what.id.starts_with("_service_");
    // A TTL also expires while the agent is away.
    return !sees_port && !is_added_by_agent && what.kind != CheckKind::ttl;
}

}  // namespace

WarmUp review_warm_up(const std::string& warm_at,
                      const InstanceRecord& instance,
                      const NodeRecord& node,
                      bool sees_port,
                      const host::BootStamp& now) {
    const auto lasts = instance.service.warm_up;
    const auto is_restart = [sees_port](const Check& one) { return shows_restart(one, sees_port); };
    if (lasts.count() == 0 || std::ranges::any_of(instance.checks, is_restart)) return {};
    auto end = host::parse_boot_stamp(warm_at);
    if (warm_at.empty() || end.boot_id != now.boot_id) {
        if (aggregate(instance, &node) == Health::critical) return {};
        end = {now.boot_id, now.time + lasts};
    }
    end.time = std::min(end.time, now.time + lasts);  // The setting may have become shorter.
    WarmUp warm_up{to_string(end)};
    auto steps_left = std::ssize(warm_up_percents);
    for (const auto percent : warm_up_percents) {
        const auto until = end.time - (lasts * --steps_left / std::ssize(warm_up_percents));
        if (now.time >= until) continue;
        warm_up.step = {percent, until};
        break;
    }
    return warm_up;
}

}  // namespace agent::registry
