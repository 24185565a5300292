#include "tests/simulation/simulator/network.hpp"

#include "tests/simulation/simulator/scheduler.hpp"

namespace simulation {
namespace {

using agent::connections::is_loopback;

bool matches(const Rule& rule, const Packet& packet, const Host& receiver) {
    const bool is_reversed = rule.is_for_connections && !packet.is_to_server;
    const auto& from = is_reversed ? receiver : packet.sender;
    const auto& to = is_reversed ? packet.sender : receiver;
    return rule.from.contains(from.name) && rule.to.contains(to.name) &&
           (rule.ports.empty() || rule.ports.contains(packet.server_port)) &&
           !rule.open_ports.contains(packet.server_port);
}

}  // namespace

std::vector<Rule>& network_rules() {
    static std::vector<Rule> rules;
    return rules;
}

Host* find_host(const Host& sender, Ipv4 address) {
    const auto wanted = is_loopback(address) ? sender.address : address;
    for (auto& [name, host] : hosts())
        if (host.address == wanted && host.is_on && !host.is_frozen) return &host;
    return nullptr;
}

Fate decide_fate(const Packet& packet) {
    const auto& sender = packet.sender;
    const auto* const receiver = find_host(sender, packet.to);
    const bool has_address = is_loopback(packet.from) || packet.from == sender.address;
    if (receiver == nullptr || !has_address || !sender.is_on || sender.is_frozen)
        return Fate::dropped;
    if (receiver == &sender) return Fate::arrives;
    for (const auto& rule : network_rules())
        if (matches(rule, packet, *receiver) && happens(rule.share)) return rule.fate;
    return Fate::arrives;
}

Time draw_latency(const Host& sender, Ipv4 to) {
    using std::chrono::microseconds;
    if (is_loopback(to) || to == sender.address) return microseconds(10);
    if (is_neighbour(sender.address, to)) return draw(microseconds(50), microseconds(200));
    return draw(microseconds(15'000), microseconds(17'000));
}

}  // namespace simulation
