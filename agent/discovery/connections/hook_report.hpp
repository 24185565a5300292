#pragma once
// Redirector's requests to the hook, and the hook's reply.
//
// Thread:  any; values and pure functions.

#include "agent/base/net/ipv4_range.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <sstream>
#include <string>

namespace agent::connections {

inline constexpr const char* hook_fails = "hook_failing";  // a problem

// The verbs of the root duty. The data of the first is a Writing, and the encoded redirections.
inline constexpr const char* redirect_verb = "redirect";
inline constexpr const char* unhook_verb = "unhook";
// The data is an IPv4 address as a number, and ports. The reply has those that Hook::find_used() finds.
inline constexpr const char* used_verb = "used";

enum class Writing : char {
    changes = 'c',     // other addresses stay
    missing = 'm',     // only addresses that the map does not have: it may know better
    everything = 'e',  // other addresses are leftovers
};

// UDP sockets of the virtual address are connected here, and cannot be moved to an instance.
struct StuckSockets {
    net::Ipv4 asked = 0;
    net::Ipv4 address = 0;
    std::uint16_t port = 0;

    auto operator<=>(const StuckSockets&) const = default;
};
inline constexpr std::size_t stuck_sockets_max = 256;  // entries in a report, and in tests

struct HookReport {
    std::uint32_t map = 0;     // its id; another one has other content. 0: nothing is redirected
    std::string trouble = {};  // why there is no map, or else a warning
    std::set<StuckSockets> stuck = {};  // of the addresses that were written

    bool operator==(const HookReport&) const = default;
};

// "7 the trouble". Stuck sockets follow in a second line, which an agent of 0.4.0 ignores.
inline std::string encode(const HookReport& report) {
    auto text = std::to_string(report.map) + " " + report.trouble;
    const auto* separator = "\n";
    for (const auto& [asked, address, port] : report.stuck) {
        text += separator + std::to_string(asked) + " " + std::to_string(address) + " " +
                std::to_string(port);
        separator = " ";
    }
    return text;
}

inline std::optional<HookReport> parse_hook_report(const std::string& text) {
    HookReport report;
    std::istringstream words(text);
    if (!(words >> report.map) || words.get() != ' ') return std::nullopt;
    std::getline(words, report.trouble);
    StuckSockets one;
    while (report.stuck.size() < stuck_sockets_max && words >> one.asked >> one.address >> one.port)
        report.stuck.insert(one);
    return report;
}

}  // namespace agent::connections
