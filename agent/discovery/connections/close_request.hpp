#pragma once
// A request to close the connections to dead instances, and which sockets it means.
//
// Fed by:  Closer, as one line.
// Read by: closing.
// Thread:  any; pure functions.
// Holds:   if one socket has heard from a dead instance since its tests began, none to it is closed.
// Fails:   a malformed line yields no value.

#include "agent/base/host/sockets.hpp"
#include "agent/base/net/ipv4_range.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent::connections {

// When the tests of each began. All processes of a host share this clock.
using DeadEndpoints = std::map<host::Endpoint, std::chrono::steady_clock::time_point>;
inline constexpr std::size_t dead_endpoints_max = 1'000;  // of a request

// Connections that are closed although the kernel at their other end answers.
struct UnwantedPeer {
    host::Endpoint to;
    net::Ipv4 through = 0;  // only those that were made to this virtual address; 0: all

    bool operator==(const UnwantedPeer&) const = default;
    bool operator<(const UnwantedPeer& other) const {
        return std::tie(to, through) < std::tie(other.to, other.through);
    }
};
using UnwantedPeers = std::set<UnwantedPeer>;

struct CloseRequest {
    std::uint32_t spared_user = 0;    // the agent's; 0: root's sockets are not spared
    std::int32_t spared_process = 0;  // the agent
    DeadEndpoints dead = {};
    UnwantedPeers unwanted = {};  // at most dead_endpoints_max, too

    [[nodiscard]] bool names(const host::Endpoint& peer) const;
    bool operator==(const CloseRequest&) const = default;
};

// "112 4711 10.0.0.7:8080 5309114 [fd00::7]:80 5309120 10.0.0.8:80 @3323068418"
std::string encode(const CloseRequest& request);
std::optional<CloseRequest> decode_close_request(std::string_view line);

// Returns the inodes of those of `connections` that the request means as dead.
std::set<std::uint64_t> choose_sockets(const CloseRequest& request,
                                       const std::vector<host::TcpConnection>& connections);
// The same for its unwanted peers. `find_asked` returns the virtual address of a socket, or 0.
std::set<std::uint64_t>
choose_unwanted(const CloseRequest& request,
                const std::vector<host::TcpConnection>& connections,
                const std::function<net::Ipv4(std::uint64_t inode)>& find_asked);
// Returns those of the `chosen` that may be healthy although the tests have failed: a full accept
// queue or a firewall stops only new connections. None is if one to its instance has stalled.
std::vector<host::TcpConnection> find_quiet(const std::set<std::uint64_t>& chosen,
                                            const std::vector<host::TcpConnection>& connections);

}  // namespace agent::connections
