#pragma once
// A request to close the connections to dead instances, and which sockets it means.
//
// Fed by:  SilenceWatch, as one line.
// Read by: closing.
// Thread:  any; pure functions.
// Holds:   if one socket has heard from an instance since its tests began, none to it is closed.
// Fails:   a malformed line yields no value.

#include "agent/base/host/sockets.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::connections {

// When the tests of each began. All processes of a host share this clock.
using DeadEndpoints = std::map<host::Endpoint, std::chrono::steady_clock::time_point>;
inline constexpr std::size_t dead_endpoints_max = 1'000;  // of a request

struct CloseRequest {
    std::uint32_t spared_user = 0;    // the agent's; 0: root's sockets are not spared
    std::int32_t spared_process = 0;  // the agent
    DeadEndpoints dead = {};

    bool operator==(const CloseRequest&) const = default;
};

// "112 4711 10.0.0.7:8080 5309114 [fd00::7]:80 5309120"
std::string encode(const CloseRequest& request);
std::optional<CloseRequest> decode_close_request(std::string_view line);

// Returns the inodes of those of `connections` that the request means.
std::set<std::uint64_t> choose_sockets(const CloseRequest& request,
                                       const std::vector<host::TcpConnection>& connections);
// Returns those of the `chosen` that may be healthy although the tests have failed: a full accept
// queue or a firewall stops only new connections. None is if one to its instance has stalled.
std::vector<host::TcpConnection> find_quiet(const std::set<std::uint64_t>& chosen,
                                            const std::vector<host::TcpConnection>& connections);

}  // namespace agent::connections
