#pragma once
// Decides which server of the core an agent uses, and when it moves to a better one.
//
// Fed by:  ServerMover, with the servers' roles and health as the cluster publishes them.
// Thread:  any; pure code. The time is an argument, and monotonic.
// Holds:   each agent ranks the servers by a hash of its name and their address. So the agents are
//          spread evenly, and a server that comes or goes changes the choice of its own agents only.
//          An agent moves by itself only to a stand-by that is well, and only up in its ranking.
// Source:  Thaler and Ravishankar, "Using name-based mappings to increase hit rates" (1998).

#include "coord/base/backoff.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

struct ChoosableServer {
    std::string address;
    bool is_standby = false;
    bool is_well = true;  // the leader reaches it, it does not lag, and its disk has room

    bool operator==(const ChoosableServer&) const = default;
};

struct Fleet {
    std::vector<ChoosableServer> servers;
    std::size_t agents = 0;  // 0: unknown

    bool operator==(const Fleet&) const = default;
};

// With this many stand-bys, the voters get agents only as the last resort. Fewer may be there by
// chance, and would be a worse place for all agents than the voters are.
inline constexpr std::size_t standbys_for_all = 3;

// Returns the addresses in the order in which this node tries them.
std::vector<std::string> rank_servers(std::string_view node, const Fleet& fleet);

// Returns the time over which the agents of a lost server spread their next connections.
std::chrono::milliseconds reconnect_spread(const Fleet& fleet);

class MovePlan {
public:
    using Time = std::chrono::steady_clock::time_point;
    struct Move {
        std::string to;
        Time at;
    };

    static constexpr coord::Backoff backoff{std::chrono::seconds(3), std::chrono::seconds(600)};
    static constexpr std::chrono::milliseconds between_arrivals{10};  // at one stand-by

    explicit MovePlan(std::string node);

    // Returns the next move of an agent that is connected to `server`; nullopt: it stays there.
    std::optional<Move> next(const Fleet& fleet, const std::string& server, Time now);
    // Call it when the connection has ended. The wait for a move then begins again.
    void disconnected() { planned_.reset(); }
    // Call it when the move has begun. If the agent comes back, it tries another stand-by later.
    void tried() { ++tries_; }

private:
    std::string node_;
    std::string from_;  // `tries_` counts the moves from this server
    std::string best_;  // while this was the best one
    std::size_t tries_ = 0;
    std::optional<Move> planned_;
};

}  // namespace agent::authority
