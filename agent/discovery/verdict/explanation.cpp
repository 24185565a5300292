#include "agent/discovery/verdict/explanation.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <vector>

namespace agent::verdict {
namespace {

using catalog::Hold;
using catalog::InstanceView;

constexpr std::size_t quoted_output_bytes_max = 200;  // of a check

const Check* find_check(const std::vector<Check>& checks, Health health) {
    const auto found = std::find_if(checks.begin(), checks.end(), [&](const Check& check) {
        return check.status.health == health;
    });
    return found == checks.end() ? nullptr : &*found;
}

std::string explain_health(const InstanceView& instance) {
    const auto own = instance.record.checks();
    if (const auto* check = find_check(own, instance.health())) return describe(*check);
    if (!instance.node) return "its node is not known";
    const auto* check = find_check(instance.node->record.checks, instance.health());
    return check == nullptr ? "" : describe(*check);
}

struct DecidingDrain {
    Drain drain;
    bool of_node = false;
};

DecidingDrain find_drain(const Choice& choice) {
    const bool now = choice.rule == Rule::maintenance;
    const auto own = choice.instance->record.drain();
    if (own && own->now == now) return {*own};
    const auto& node = choice.instance->node;
    return {node ? node->record.drain.value_or(Drain{}) : Drain{}, true};
}

std::string explain_drain(const Choice& choice) {
    const auto [drain, of_node] = find_drain(choice);
    if (!of_node) return drain.reason.empty() ? "drained" : drain.reason;
    return "the whole host is drained" + (drain.reason.empty() ? "" : ": " + drain.reason);
}

std::string explain_site(const Choice& choice) {
    const auto site = choice.site == nullptr ? "this site" : "site " + choice.site->site;
    if (choice.rule == Rule::site_drained) return site + " is drained";
    if (choice.standing.is_barred) return "the exclusive rule does not name this site now";
    if (!choice.standing.is_dead) return site + " is not needed: other sites come first";
    return site + (choice.site->state == sites::SiteState::lost
                       ? " is lost"
                       : " has never accepted a connection from here");
}

std::string explain_weight(const Choice& choice) {
    if (choice.is_last_resort)
        return "its group has 0 %, but no healthy instance of its priority has a share";
    const auto percent = choice.instance->record.warm_up_percent();
    return percent ? "it is warming up, and has " + std::to_string(*percent) + " % of its weight"
                   : "";
}

}  // namespace

Choice by_state(const InstanceView& instance) {
    if (instance.is_silent() && instance.state() == catalog::State::passing)
        return {.instance = &instance, .rule = Rule::silent};
    constexpr std::array rules{
        Rule::chosen, Rule::warning, Rule::critical, Rule::maintenance, Rule::draining, Rule::held};
    return {.instance = &instance, .rule = rules.at(static_cast<std::size_t>(instance.state()))};
}

std::string explain(const Choice& choice) {
    const auto& instance = *choice.instance;
    switch (choice.rule) {
        case Rule::chosen:
            if (instance.is_silent())
                return "its host is silent, but no other instance can take its place";
            if (instance.is_kept())
                return "the floor keeps it in the answers: " + explain_health(instance);
            if (instance.is_only_flapping(Health::warning))
                return "it is flapping, but no other instance is left";
            return explain_weight(choice);
        case Rule::held:
            if (instance.hold() == Hold::missing)
                return "the restored core lacks it, but it accepts connections";
            return instance.hold() == Hold::last
                       ? "its host is lost, and no other instance is left"
                       : "its host is lost, like many other hosts of the service";
        case Rule::other_zone: return "only in SRV answers: the agent's own zone comes first";
        case Rule::stand_by: return "only in SRV answers: a lower dns-priority comes first";
        case Rule::other_tag: return "it lacks a tag";
        case Rule::warning:
        case Rule::critical: return explain_health(instance);
        case Rule::maintenance:
        case Rule::draining: return explain_drain(choice);
        case Rule::next_site:
        case Rule::other_site:
        case Rule::site_drained: return explain_site(choice);
        case Rule::silent: return std::string(host_is_silent);
        case Rule::zero_share: return "its group has 0 %";
    }
    return "";
}

std::int64_t end_of(const Choice& choice) {
    const bool is_out = choice.rule == Rule::maintenance || choice.rule == Rule::draining;
    return is_out ? find_drain(choice).drain.until_ms : 0;
}

std::string_view quote_output(const Check& check) {
    const std::string_view output = check.status.output;
    return output.substr(0, output.find_first_of("\r\n")).substr(0, quoted_output_bytes_max);
}

std::string describe(const Check& check) {
    const auto owner = check.definition.service_id.empty() ? "check of the node " : "check ";
    const auto line = quote_output(check);
    return (owner + check.definition.id).append(line.empty() ? "" : ": ").append(line);
}

}  // namespace agent::verdict
