#include "agent/status/overview/service_sum.hpp"

#include <algorithm>

namespace agent::overview {
namespace {

using catalog::Choice;
using catalog::Hold;
using catalog::InstanceView;
using catalog::Rule;

bool is_well(const InstanceView& instance) {
    return instance.health == Health::passing && !instance.maintenance && !instance.draining &&
           instance.hold == Hold::none;
}

bool is_off(const InstanceView& instance) { return instance.maintenance || instance.draining; }

// Ranks how bad this is for the service: off on purpose, a warning, held after a loss, failed.
int rank(const InstanceView& instance) {
    if (is_off(instance)) return 1;
    if (instance.hold != Hold::none) return 3;
    if (instance.health == Health::warning) return 2;
    return instance.health == Health::critical ? 4 : 0;
}

Rule rule_of(const InstanceView& instance) {
    if (instance.maintenance) return Rule::maintenance;
    if (instance.draining) return Rule::draining;
    if (instance.hold != Hold::none) return Rule::held;
    return instance.health == Health::critical ? Rule::critical : Rule::warning;
}

Worst describe(const InstanceView& instance) {
    const Choice choice{.instance = &instance, .rule = rule_of(instance)};
    return {.instance = std::string(instance.record.id()),
            .host = std::string(instance.record.node()),
            .why = explain(choice),
            .since_ms = instance.since_ms,
            .until_ms = end_of(choice),
            .is_of_host = is_off(instance) && !instance.record.drain()};
}

std::size_t count_serving(const catalog::ServiceView& service, catalog::Question question) {
    const auto count = [&] {
        const auto choices = select(service, question);
        return std::count_if(
            choices.begin(), choices.end(), [](const auto& each) { return is_in(each.rule); });
    };
    // The metadata is expensive to read, and decides only if nothing serves otherwise.
    question.minds_meta = false;
    auto serving = count();
    if (serving == 0) {
        question.minds_meta = true;
        serving = count();
    }
    return static_cast<std::size_t>(serving);
}

Worst describe_lack(const ServiceSum& sum, std::int64_t since_ms) {
    Worst lack;
    lack.why = std::to_string(sum.expected) + " instances are expected, but only " +
               std::to_string(sum.all) + (sum.all == 1 ? " is" : " are") + " registered";
    lack.since_ms = since_ms;
    return lack;
}

}  // namespace

ServiceSum sum_up(const catalog::ServiceView& service,
                  const catalog::Question& question,
                  const expectations::Expectation& expectation) {
    const auto& instances = service.instances;
    ServiceSum sum{.serving = instances.size(), .all = instances.size()};
    sum.expected = expectation.number().value_or(0);
    const bool is_short = !instances.empty() && sum.all < sum.expected;
    if (!is_short && std::all_of(instances.begin(), instances.end(), is_well)) return sum;
    sum.serving = count_serving(service, question);
    const auto worst =
        std::min_element(instances.begin(), instances.end(), [](const auto& a, const auto& b) {
            const auto rank_a = rank(a);
            const auto rank_b = rank(b);
            return rank_a != rank_b ? rank_a > rank_b : a.since_ms < b.since_ms;
        });
    const bool only_lacks = is_short && rank(*worst) <= 1;
    sum.worst = only_lacks ? describe_lack(sum, expectation.short_ms) : describe(*worst);
    const auto off =
        static_cast<std::size_t>(std::count_if(instances.begin(), instances.end(), is_off));
    const bool only_off = !is_short && rank(*worst) == 1;
    const auto wanted = std::max(sum.all, sum.expected) - off;
    sum.level = sum.serving == 0           ? Level::down
                : only_off                 ? Level::off
                : 2 * sum.serving < wanted ? Level::few
                                           : Level::trouble;
    return sum;
}

}  // namespace agent::overview
