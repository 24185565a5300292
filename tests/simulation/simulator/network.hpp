#pragma once
// Decides whether a packet between two hosts arrives, and when.

#include "tests/simulation/simulator/hosts.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace simulation {

enum class Fate { arrives, dropped, reset };

struct Rule {
    std::set<std::string> from;  // names of hosts
    std::set<std::string> to;
    Fate fate = Fate::dropped;
    double share = 1;  // of the packets that match
    // A firewall: `from` and `to` are the client and the server of a connection, and the rule
    // applies to packets in both directions.
    bool is_for_connections = false;
    std::set<std::uint16_t> ports = {};       // of the server; empty: all
    std::set<std::uint16_t> open_ports = {};  // are excepted
};
std::vector<Rule>& network_rules();

struct Packet {
    const Host& sender;
    Ipv4 from = 0;
    Ipv4 to = 0;
    bool is_to_server = true;
    std::uint16_t server_port = 0;
};

// Returns the host that `sender` reaches at this address; null if none answers there.
Host* find_host(const Host& sender, Ipv4 address);
Fate decide_fate(const Packet& packet);
// The time of one way.
Time draw_latency(const Host& sender, Ipv4 to);
// Each site is one subnet.
constexpr bool is_neighbour(Ipv4 one, Ipv4 other) { return one >> 8U == other >> 8U; }

}  // namespace simulation
