#include "agent/discovery/connections/targets.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/named_ports.hpp"
#include "agent/discovery/connections/endpoints.hpp"
#include "agent/discovery/verdict/explanation.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace agent::connections {
namespace {

struct RankedTarget {
    Target target;
    // The lowest counts: whether it is unreachable, its priority, whether its weight is 0.
    std::tuple<bool, std::uint16_t, bool> rank;
};

Targets take_best(const std::vector<RankedTarget>& all) {
    Targets best;
    const auto first = std::ranges::min_element(all, {}, &RankedTarget::rank);
    for (const auto& each : all)
        if (each.rank == first->rank) best.push_back(each.target);
    return best;
}

PortTargets take_best_for_all(std::vector<RankedTarget> usable) {
    auto of_host = take_best(usable);
    std::erase_if(usable, [](const auto& each) { return is_loopback(each.target.address); });
    auto of_containers = take_best(usable);
    if (of_host == of_containers) of_host.clear();
    return {std::move(of_containers), std::move(of_host)};
}

std::vector<verdict::Choice> select_tagged(const catalog::ServiceView& service,
                                           verdict::Question question,
                                           const std::string& tag) {
    if (!tag.empty()) question.tags = {tag};
    return verdict::select(service, question);
}

// Returns nothing if no connection may go to the instance.
std::optional<RankedTarget> rank_target(const verdict::Choice& choice,
                                        const catalog::OfferedPort& at,
                                        const TargetRules& rules) {
    // The instance that has taken its place may lack an IPv4 address, or this port.
    const bool is_silent = choice.rule == verdict::Rule::silent;
    const bool is_spare = is_silent || choice.rule == verdict::Rule::zero_share;
    if (!is_spare && (!is_in(choice.rule) || choice.rule == verdict::Rule::stand_by))
        return std::nullopt;
    const auto& instance = *choice.instance;
    boost::system::error_code other;
    const auto ipv4 = boost::asio::ip::make_address_v4(at.addresses(instance)[0], other);
    if (other || rules.range.contains(ipv4.to_uint())) return std::nullopt;
    // Of another site's instance, only its own addresses have been checked.
    if (choice.site != nullptr && !at.address.empty()) return std::nullopt;
    const auto& unreachable = rules.unreachable.endpoints;
    const bool is_unreachable = unreachable.contains({ipv4, at.port}) ||
                                unreachable.contains({ipv4, instance.record.port()});
    return RankedTarget{
        {ipv4.to_uint(), at.port, std::max<std::uint16_t>(choice.weight, 1)},
        {is_unreachable || is_silent, is_spare ? UINT16_MAX : choice.priority, choice.weight == 0}};
}

std::optional<RankedTarget> rank_target(const verdict::Choice& choice, const TargetRules& rules) {
    return rank_target(choice, {{}, choice.instance->record.port()}, rules);
}

std::string explain_unused(const verdict::Choice& choice, bool is_usable) {
    if (choice.rule == verdict::Rule::stand_by)
        return "it is on stand-by: a lower dns-priority comes first";
    if (!verdict::is_in(choice.rule))
        return std::string(format(choice.rule)) + ": " + verdict::explain(choice);
    if (!is_usable) return "it has no IPv4 address outside connections.range";
    return choice.weight == 0 ? "its weight is 0" : "this host's zone comes first";
}

bool is_stopping(const catalog::InstanceView& instance) {
    return instance.state() == catalog::State::draining ||
           std::ranges::any_of(instance.record.checks(), is_of_closed_port, &Check::definition);
}

}  // namespace

Redirection choose_targets(net::Ipv4 address,
                           const catalog::ServiceView& service,
                           const TargetRules& rules,
                           const std::string& tag) {
    std::vector<RankedTarget> usable;
    std::map<std::uint16_t, std::vector<RankedTarget>> named;
    for (const auto& choice : select_tagged(service, rules.question, tag)) {
        if (const auto target = rank_target(choice, rules)) usable.push_back(*target);
        std::set seen{choice.instance->record.port()};
        for (const auto& each : catalog::named_ports(*choice.instance)) {
            if (each.is_of_mesh() || seen.contains(each.port)) continue;
            auto& of_port = named[each.port];
            const auto target = rank_target(choice, each, rules);
            if (!target) continue;
            of_port.push_back(*target);
            seen.insert(each.port);
        }
    }
    for (const auto& each : usable)
        if (const auto port = named.find(each.target.port); port != named.end())
            port->second.push_back(each);
    Redirection redirection{address, take_best_for_all(std::move(usable))};
    for (auto& [port, targets] : named)
        redirection.named[port] = take_best_for_all(std::move(targets));
    return redirection;
}

std::vector<Destination> explain_targets(const catalog::ServiceView& service,
                                         const TargetRules& rules,
                                         const std::string& tag) {
    auto choices = select_tagged(service, rules.question, tag);
    std::erase_if(choices, [](const auto& one) { return one.rule == verdict::Rule::other_tag; });
    std::vector<RankedTarget> usable;
    for (const auto& choice : choices)
        if (const auto target = rank_target(choice, rules)) usable.push_back(*target);
    const auto best = std::ranges::min_element(usable, {}, &RankedTarget::rank);
    double weights = 0;
    for (const auto& target : take_best(usable)) weights += target.weight;

    std::vector<Destination> all;
    for (const auto& choice : choices) {
        const auto& instance = *choice.instance;
        const auto& record = instance.record;
        const auto target = rank_target(choice, rules);
        auto& one = all.emplace_back(Destination{
            .node = choice.site == nullptr
                        ? std::string(record.node())
                        : catalog::node_in_site(record.node(), choice.site->site),
            .id = std::string(record.id()),
            .address = net::format(net::HostPort{std::string(instance.address()), record.port()})});
        const bool is_used = target && target->rank == best->rank;
        if (is_used) one.share = target->target.weight / weights;
        if (!is_used) one.why = explain_unused(choice, target.has_value());
        for (const auto& endpoint : endpoints_of(instance)) {
            if (!rules.unreachable.endpoints.contains(endpoint)) continue;
            one.is_unreachable = true;
            one.why = rules.unreachable.refusing.contains(endpoint) ? refuses_here : is_silent_here;
            if (endpoint.port() != record.port() || endpoint.address().is_v6())
                one.why += " to " + format_endpoint(endpoint);
            else if (is_used)
                one.why += ", but no other instance is left";
            break;
        }
    }
    return all;
}

UnwantedPeers TagHolders::take_former(const catalog::ServiceView& service,
                                      const std::string& tag,
                                      net::Ipv4 through) {
    std::set<host::Endpoint> tagged;
    std::set<host::Endpoint> untagged;
    std::set<host::Endpoint> stopping;  // and untagged
    for (const auto& offered : verdict::find_offered(service, {catalog::Scope::plain})) {
        for (const auto& instance : *offered.instances) {
            auto& kind = catalog::has_tag(instance, tag) ? tagged
                         : is_stopping(instance)         ? stopping
                                                         : untagged;
            for (const auto& endpoint : endpoints_of(instance)) kind.insert(endpoint);
        }
    }
    const auto before = std::exchange(holders_, tagged).value_or(untagged);
    UnwantedPeers former;
    for (const auto& endpoint : before) {
        if (tagged.contains(endpoint)) continue;
        if (is_role(tag) || untagged.contains(endpoint))
            former.insert({endpoint, through});
        else if (stopping.contains(endpoint))
            holders_->insert(endpoint);
    }
    return former;
}

}  // namespace agent::connections
