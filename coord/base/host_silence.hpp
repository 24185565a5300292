#pragma once
// The kernel of an agent's host or of another server has fallen silent, or answers again.
//
// Fed by:  Server, from its KeepaliveWatch.
// Read by: the agent of that server.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace coord {

struct HostSilence {
    std::string host;  // the name in the agent's certificate; empty for a server
    std::uint64_t member = 0;
    std::optional<std::chrono::milliseconds> unanswered = {};  // see Keepalive; nothing: it answers
    // The silent connection has ended: its agent has moved, or its host has booted.
    bool is_closed = false;
};

}  // namespace coord
