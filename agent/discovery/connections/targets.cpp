#include "agent/discovery/connections/targets.hpp"

#include <algorithm>
#include <tuple>
#include <vector>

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

}  // namespace

Redirection
choose_targets(net::Ipv4 address, const catalog::ServiceView& service, const TargetRules& rules) {
    std::vector<RankedTarget> usable;
    for (const auto& choice : catalog::select(service, rules.question)) {
        if (!catalog::is_in(choice.rule) || choice.rule == catalog::Rule::stand_by) continue;
        const auto port = choice.instance->record.port();
        const auto weight = catalog::weight_of(*choice.instance);
        for (const auto& text : catalog::lan_addresses(*choice.instance)) {
            boost::system::error_code other;
            const auto ipv4 = boost::asio::ip::make_address_v4(text, other);
            if (other || rules.range.contains(ipv4.to_uint())) continue;
            const bool is_unreachable = rules.unreachable.endpoints.contains({ipv4, port});
            usable.push_back({{ipv4.to_uint(), port, std::max<std::uint16_t>(weight, 1)},
                              {is_unreachable, choice.priority, weight == 0}});
        }
    }
    auto of_host = take_best(usable);
    std::erase_if(usable, [](const auto& each) { return is_loopback(each.target.address); });
    auto of_containers = take_best(usable);
    if (of_host == of_containers) of_host.clear();
    return {address, std::move(of_containers), std::move(of_host)};
}

}  // namespace agent::connections
