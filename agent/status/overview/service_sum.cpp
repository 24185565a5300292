#include "agent/status/overview/service_sum.hpp"

#include "agent/discovery/catalog/floor.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/status/overview/excuse.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

namespace agent::overview {
namespace {

using catalog::InstanceView;
using verdict::Choice;

constexpr int off_rank = 1;

// Ranks how bad this is for the service: off on purpose, a warning, held after a loss, failed.
int rank(const InstanceView& instance) {
    if (instance.is_drained()) return off_rank;
    if (instance.is_held()) return 3;
    if (instance.health() == Health::warning) return 2;
    return !instance.is_healthy() ? 4 : 0;
}

// All agents show the same time, unless a clock has stepped or is wrong.
std::int64_t since_ms_of(const InstanceView& instance, Now now) {
    constexpr std::int64_t delay_max_ms = 30'000;  // until an agent hears of a change
    if (instance.changed_at == CoarseTime()) return instance.since_ms;
    const auto seen_ms = now.day_ms_at(instance.changed_at);
    return std::abs(seen_ms - instance.since_ms) < delay_max_ms ? instance.since_ms : seen_ms;
}

Worst describe(const InstanceView& instance, Now now) {
    const auto choice = verdict::by_state(instance);
    const auto drain = instance.record.drain().value_or(Drain());
    const bool has_author =
        !drain.by.empty() && drain.now == (instance.state() == catalog::State::maintenance);
    return {.instance = std::string(instance.record.id()),
            .host = std::string(instance.record.node()),
            .why = has_author ? explain_with_author(drain) : explain(choice),
            .since_ms = since_ms_of(instance, now),
            .until_ms = end_of(choice),
            .is_of_host = instance.is_drained() && !instance.record.drain(),
            .changed_at = instance.changed_at};
}

// Critical instances never serve, even if a fallback keeps them in the answers.
std::size_t
count_serving(std::vector<Choice>& unwell, std::size_t well, verdict::Question question) {
    question.minds_meta = well == 0;  // Otherwise no fallback is needed.
    question.minds_silence = false;
    select(unwell, question);
    const auto serves = [](const auto& each) {
        return is_in(each.rule) && each.instance->is_healthy();
    };
    return well + static_cast<std::size_t>(std::ranges::count_if(unwell, serves));
}

// A start that listens at the wrong address is not slow: it has failed.
bool may_still_start(const InstanceView& instance) {
    const auto checks = instance.record.checks();
    const bool may_reload = std::any_of(checks.begin(), checks.end(), is_port_just_closed);
    if (may_reload && lasting_health(checks) != Health::critical) return true;
    return instance.is_starting() &&
           std::none_of(checks.begin(), checks.end(), [](const Check& check) {
               return check.definition.id.starts_with(reach_check_prefix) &&
                      !awaits_start(check.definition);
           });
}

// Finds the worst instance. Returns how many are out on purpose, or start.
std::size_t judge_instances(const std::vector<Choice>& unwell,
                            const gate::PlannedWork& planned,
                            Now now,
                            ServiceSum& to) {
    const InstanceView* worst = nullptr;
    std::pair<int, std::int64_t> worst_rank;  // The older one of a rank is worse.
    std::optional<Excuse> worst_excuse;
    std::size_t off = 0;
    for (const auto& choice : unwell) {
        const auto& instance = *choice.instance;
        if (!to.drained && instance.is_drained() && instance.record.drain())
            to.drained = describe(instance, now);
        auto excuse = find_excuse(instance, planned, now);
        if (excuse && (to.until_ms == 0 || excuse->until_ms < to.until_ms))
            to.until_ms = excuse->until_ms;
        const std::pair its_rank(excuse ? off_rank : rank(instance), -since_ms_of(instance, now));
        if (its_rank.first == off_rank) ++off;
        if (worst != nullptr && its_rank <= worst_rank) continue;
        worst = &instance;
        worst_rank = its_rank;
        worst_excuse = std::move(excuse);
    }
    if (worst == nullptr) return off;
    to.worst = describe(*worst, now);
    if (worst_excuse) {
        to.worst.why = std::move(worst_excuse->why);
        to.worst.until_ms = worst_excuse->end_ms();
    }
    to.has_fault = worst_rank.first != off_rank;
    to.is_under_way = to.has_fault ? may_still_start(*worst) : to.until_ms != 0;
    to.has_failed_start = to.has_fault && worst->is_starting() && !to.is_under_way;
    return off;
}

// Says that the floor holds, or suggests one if most instances have failed within a minute.
std::string describe_floor(const std::vector<Choice>& unwell, const ServiceSum& sum) {
    const auto kept =
        std::ranges::count_if(unwell, [](const auto& one) { return one.instance->is_kept(); });
    if (kept > 0)
        return "; the floor in [guard] keeps " + std::to_string(kept) +
               (kept == 1 ? " failing instance" : " failing instances") + " in the answers";
    if (unwell.size() < 3 || 2 * sum.serving >= sum.all) return {};
    const auto together = std::ranges::count_if(unwell, [&](const auto& one) {
        const auto apart = SteadyTime(one.instance->changed_at) - sum.worst.changed_at;
        return std::chrono::abs(apart) < std::chrono::minutes(1) && !one.instance->is_starting() &&
               may_be_kept(*one.instance) &&
               !one.instance->record.meta().contains(std::string(catalog::floor_key));
    });
    if (together < 3 || 2 * static_cast<std::size_t>(together) <= sum.all) return {};
    return "; " + std::to_string(together) +
           " instances have failed together: if their check may be wrong, set a floor in [guard] "
           "to keep some of them in the answers next time";
}

Worst describe_lack(const ServiceSum& sum, std::int64_t since_ms) {
    Worst lack;
    lack.why = std::to_string(sum.expected) + " instances are expected, but only " +
               std::to_string(sum.all) + (sum.all == 1 ? " is" : " are") + " registered";
    lack.since_ms = since_ms;
    return lack;
}

}  // namespace

std::string explain_with_author(const Drain& drain) {
    if (drain.by.empty()) return drain.reason;
    return "drained by " + drain.by + (drain.reason.empty() ? "" : ": " + drain.reason);
}

ServiceSum sum_up(const catalog::ServiceView& service,
                  const verdict::Question& question,
                  const expectations::Expectation& expectation,
                  const gate::PlannedWork& planned,
                  Now now) {
    const auto& instances = service.instances;
    ServiceSum sum{.serving = instances.size(), .all = instances.size()};
    sum.expected = expectation.number().value_or(0);
    const bool is_short = !instances.empty() && sum.all < sum.expected;
    std::vector<Choice> unwell;
    for (const auto& instance : instances)
        if (instance.state() != catalog::State::passing) unwell.push_back({.instance = &instance});
    if (!is_short && unwell.empty()) return sum;
    sum.serving = count_serving(unwell, sum.all - unwell.size(), question);
    const auto off = judge_instances(unwell, planned, now, sum);
    if (is_short && !sum.has_fault) sum.worst = describe_lack(sum, expectation.short_ms);
    if (sum.has_fault) sum.floor = describe_floor(unwell, sum);
    const auto wanted = std::max(sum.all, sum.expected) - off;
    sum.level = sum.serving == 0              ? Level::down
                : !is_short && !sum.has_fault ? Level::off
                : 2 * sum.serving < wanted    ? Level::few
                                              : Level::trouble;
    return sum;
}

}  // namespace agent::overview
