#pragma once
// Where connections to one virtual address go, and the slots from which the kernel draws that.
//
// Fed by:  Redirector, through the root duty.
// Read by: SlotMap.
// Thread:  any; values and pure functions.
// Fails:   a text that is malformed yields no value.

#include "agent/base/net/ipv4_range.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::connections {

struct Target {
    net::Ipv4 address = 0;
    std::uint16_t port = 0;    // 0: the port that the program has asked for
    std::uint16_t weight = 1;  // at least 1

    bool operator==(const Target&) const = default;
};
using Targets = std::vector<Target>;

// Where connections to one port of a virtual address go. Without targets, they are refused.
struct PortTargets {
    Targets of_containers = {};  // for programs in other network namespaces than the agent's
    Targets of_host = {};        // for all others; empty: the same

    bool operator==(const PortTargets&) const = default;
};

struct Redirection {
    net::Ipv4 address = 0;
    PortTargets any = {};
    std::map<std::uint16_t, PortTargets> named = {};  // These ports are exceptions. None is 0.
    // Hosts that are down. UDP sockets that cannot leave them are refused from now on.
    std::set<net::Ipv4> silent = {};

    [[nodiscard]] const PortTargets& at(std::uint16_t port) const {
        const auto found = named.find(port);
        return found == named.end() ? any : found->second;
    }
    bool operator==(const Redirection&) const = default;
};

// Whether a connection to this address stays in the network namespace that makes it.
constexpr bool is_loopback(net::Ipv4 address) { return address == 0 || address >> 24U == 127; }

// The kernel draws a slot and a number of 32 bits. Below `threshold` it takes the first target.
struct Slot {
    std::uint32_t threshold = 0;
    Target first;
    Target second;
};

// Returns one slot for each target. Each target is drawn exactly by its weight (Walker's alias
// method), so the weights 1 and 1,000 need two slots.
std::vector<Slot> make_slots(const Targets& targets);

// Numbers with spaces between them, a colon before each named port, and an @ before each address of
// `silent`.
std::string encode(const std::vector<Redirection>& redirections);
// Also refuses a loopback address for containers.
std::optional<std::vector<Redirection>> parse_redirections(std::string_view text);

}  // namespace agent::connections
