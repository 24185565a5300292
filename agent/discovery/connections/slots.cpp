#include "agent/discovery/connections/slots.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <utility>

namespace agent::connections {
namespace {

template <class Number>
bool take_number(std::string_view& text, Number& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (error != std::errc() || !text.starts_with(' ')) return false;
    text.remove_prefix(1);
    return true;
}

bool take_targets(std::string_view& text, Targets& targets) {
    std::uint32_t count = 0;
    if (!take_number(text, count)) return false;
    while (targets.size() < count) {
        auto& target = targets.emplace_back();
        if (!take_number(text, target.address) || !take_number(text, target.port) ||
            !take_number(text, target.weight) || target.weight == 0)
            return false;
    }
    return true;
}

bool take_port_targets(std::string_view& text, PortTargets& port) {
    return take_targets(text, port.of_containers) && take_targets(text, port.of_host) &&
           std::ranges::none_of(port.of_containers, is_loopback, &Target::address);
}

}  // namespace

std::vector<Slot> make_slots(const Targets& targets) {
    // A slot holds `full`, and a target needs its weight times the number of slots.
    std::uint64_t full = 0;
    for (const auto& target : targets) full += target.weight;
    std::vector<Slot> slots;
    std::vector<std::uint64_t> needs;
    std::vector<std::size_t> light;
    std::vector<std::size_t> heavy;
    const auto sort_in = [&](std::size_t i) { (needs[i] < full ? light : heavy).push_back(i); };
    for (const auto& target : targets) {
        slots.push_back({0, target, target});
        needs.push_back(std::uint64_t{target.weight} * targets.size());
        sort_in(needs.size() - 1);
    }
    // A heavy target fills up the slot of a light one.
    while (!light.empty() && !heavy.empty()) {
        const auto taker = light.back();
        const auto giver = heavy.back();
        light.pop_back();
        heavy.pop_back();
        const auto share = static_cast<double>(needs[taker]) / static_cast<double>(full);
        slots[taker].threshold = static_cast<std::uint32_t>(share * UINT32_MAX);
        slots[taker].second = targets[giver];
        needs[giver] -= full - needs[taker];
        sort_in(giver);
    }
    return slots;
}

std::string encode(const std::vector<Redirection>& redirections) {
    std::string text;
    const auto add = [&text](std::size_t number) { text += std::to_string(number) + ' '; };
    const auto add_targets = [&add](const PortTargets& port) {
        for (const auto* targets : {&port.of_containers, &port.of_host}) {
            add(targets->size());
            for (const auto& target : *targets) {
                add(target.address);
                add(target.port);
                add(target.weight);
            }
        }
    };
    for (const auto& redirection : redirections) {
        add(redirection.address);
        add_targets(redirection.any);
        for (const auto& [port, targets] : redirection.named) {
            text += ':';
            add(port);
            add_targets(targets);
        }
        for (const auto address : redirection.silent) {
            text += '@';
            add(address);
        }
    }
    return text;
}

std::optional<std::vector<Redirection>> parse_redirections(std::string_view text) {
    std::vector<Redirection> redirections;
    while (!text.empty()) {
        auto& [address, any, named, silent] = redirections.emplace_back();
        if (!take_number(text, address) || !take_port_targets(text, any)) return std::nullopt;
        while (text.starts_with(':')) {
            text.remove_prefix(1);
            std::uint16_t port = 0;
            if (!take_number(text, port) || port == 0 || named.contains(port) ||
                !take_port_targets(text, named[port]))
                return std::nullopt;
        }
        while (text.starts_with('@')) {
            text.remove_prefix(1);
            net::Ipv4 host = 0;
            if (!take_number(text, host)) return std::nullopt;
            silent.insert(host);
        }
    }
    return redirections;
}

}  // namespace agent::connections
