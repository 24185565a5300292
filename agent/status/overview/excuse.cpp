#include "agent/status/overview/excuse.hpp"

#include "agent/base/model/unit_transition.hpp"
#include "agent/status/overview/grace_period.hpp"

#include <algorithm>

namespace agent::overview {

Excuse excuse_of(const gate::Permit& permit) {
    return {describe(permit) + (permit.by.empty() ? "" : " by " + permit.by),
            permit.until_ms,
            permit.work == gate::Work::restart};
}

std::int64_t end_of_start(const catalog::InstanceView& instance) {
    using std::chrono::milliseconds;
    constexpr milliseconds first_result_within = std::chrono::minutes(1);
    milliseconds lasts{0};
    for (const auto& [check, status] : instance.record.checks()) {
        if (status.health != Health::critical) continue;
        // A program or a unit that reports a failure does not start.
        const bool may_listen_soon = awaits_start(check) || is_of_closed_port(check);
        if (!is_polled(check.kind) && !status.output.empty() && !may_listen_soon) return 0;
        const auto next_result = std::min(check.interval + check.ttl, first_result_within);
        lasts = std::max({lasts, milliseconds(start_lasts_min), check.start_period + next_result});
    }
    return instance.since_ms + lasts.count();
}

std::optional<Excuse> find_excuse(const catalog::InstanceView& instance,
                                  const gate::PlannedWork& planned,
                                  std::int64_t now_ms) {
    const auto& record = instance.record;
    if (const auto* permit =
            planned.find_instance(record.node(), record.service(), record.id(), now_ms))
        return excuse_of(*permit);
    if (instance.is_drained()) return std::nullopt;
    const auto checks = record.checks();
    const auto changing = std::ranges::find_if(checks, [](const Check& check) {
        return is_unit_in_transition(check.definition, check.status);
    });
    const auto transition_ends_ms =
        instance.since_ms + std::chrono::milliseconds(transition_lasts_max).count();
    if (changing != checks.end() &&
        is_in_grace_period(now_ms, instance.since_ms, transition_lasts_max))
        return Excuse{is_of_container(changing->definition)
                          ? "its container is stopping or starting"
                          : "systemd is stopping or starting its unit",
                      transition_ends_ms};
    const auto until_ms = instance.is_starting() ? end_of_start(instance) : 0;
    const std::chrono::milliseconds start_lasts(until_ms - instance.since_ms);
    if (!is_in_grace_period(now_ms, instance.since_ms, start_lasts)) return std::nullopt;
    return Excuse{"it is starting: its checks have not passed yet", until_ms};
}

std::optional<Excuse> find_excuse(const bulletins::AbsentHost& host, std::int64_t now_ms) {
    if (host.why != bulletins::Absence::stopped ||
        !is_in_grace_period(now_ms, host.since_ms, reboot_lasts_max))
        return std::nullopt;
    return Excuse{"a host was stopped",
                  host.since_ms + std::chrono::milliseconds(reboot_lasts_max).count()};
}

}  // namespace agent::overview
