#include "agent/status/overview/excuse.hpp"

#include "agent/base/model/unit_transition.hpp"

#include <algorithm>
#include <utility>

namespace agent::overview {
namespace {

// The start of an instance is over after this time, even if its checks have not passed.
std::chrono::milliseconds length_of_start(const catalog::InstanceView& instance) {
    using std::chrono::milliseconds;
    constexpr milliseconds first_result_within = std::chrono::minutes(1);
    milliseconds lasts{0};
    for (const auto& [check, status] : instance.record.checks()) {
        if (status.health != Health::critical) continue;
        // A program or a unit that reports a failure does not start.
        const bool may_listen_soon = awaits_start(check) || is_of_closed_port(check);
        if (!is_polled(check.kind) && !status.output.empty() && !may_listen_soon) return {};
        const auto next_result = std::min(check.interval + check.ttl, first_result_within);
        lasts = std::max({lasts, milliseconds(start_lasts_min), check.start_period + next_result});
    }
    return lasts;
}

}  // namespace

Excuse excuse_of(const gate::Permit& permit) {
    return {describe(permit) + (permit.by.empty() ? "" : " by " + permit.by),
            permit.until_ms,
            permit.work == gate::Work::restart};
}

std::optional<Excuse> excuse_until(SteadyTime end, Now now, std::string why) {
    if (now.steady >= end) return std::nullopt;
    return Excuse{std::move(why), now.day_ms_at(end)};
}

std::optional<Excuse>
find_excuse(const catalog::InstanceView& instance, const gate::PlannedWork& planned, Now now) {
    const auto& record = instance.record;
    if (const auto* permit =
            planned.find_instance(record.node(), record.service(), record.id(), now.day_ms))
        return excuse_of(*permit);
    if (instance.is_drained()) return std::nullopt;
    const auto checks = record.checks();
    const auto changing = std::ranges::find_if(checks, [](const Check& check) {
        return is_unit_in_transition(check.definition, check.status);
    });
    const SteadyTime since = instance.changed_at;
    if (changing != checks.end() && now.steady < since + transition_lasts_max)
        return excuse_until(since + transition_lasts_max,
                            now,
                            is_of_container(changing->definition)
                                ? "its container is stopping or starting"
                                : "systemd is stopping or starting its unit");
    const auto lasts = instance.is_starting() ? length_of_start(instance) : SteadyTime::duration();
    if (lasts.count() == 0) return std::nullopt;
    return excuse_until(since + lasts, now, "it is starting: its checks have not passed yet");
}

std::optional<Excuse> find_excuse(const bulletins::AbsentHost& host, SteadyTime since, Now now) {
    if (host.why != bulletins::Absence::stopped) return std::nullopt;
    return excuse_until(since + reboot_lasts_max, now, "a host was stopped");
}

}  // namespace agent::overview
