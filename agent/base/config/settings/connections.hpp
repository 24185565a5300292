#pragma once
// [connections] of roster.toml: virtual addresses, and closing connections to dead instances.
//
// Fed by:  file.cpp.
// Read by: connections/; the root helper.
// Thread:  any; a value.
// Holds:   a change needs a restart of the agent.

#include "agent/base/net/ipv4_range.hpp"

#include <chrono>
#include <string>

namespace agent::config {

struct ConnectionsConfig {
    bool is_virtual = false;  // the key `virtual`
    bool close_dead = false;
    net::Ipv4Range range{0xC612'0000, 15};  // 198.18.0.0/15, which RFC 2544 keeps off the Internet
    // The control group of the programs, as /proc/PID/cgroup names it: "/system.slice". It has no
    // "." or "..", and no slash at its end. "/": all programs.
    std::string cgroup = "/";
    std::chrono::milliseconds close_hung{0};  // after so long; 0: never

    [[nodiscard]] bool may_close() const { return close_dead || close_hung.count() > 0; }
    bool operator==(const ConnectionsConfig&) const = default;
};

}  // namespace agent::config
