#pragma once
// For the commands that invite and join: takes a token, and waits for an agent that restarts.
//
// Fed by:  `roster invite`, `roster join` and `roster authority create`, with the agent's responses.
// Thread:  main's.

#include "agent/cli/api_client.hpp"
#include "agent/cli/standard_input.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <variant>

namespace agent::cli {

// Printed when a cluster gets a new certificate authority.
inline constexpr const char* new_authority_follows =
    "its servers restart one after the other, and all hosts renew their certificates.\n"
    "'roster members' lists the hosts that are late. Save a copy of the new authority with\n"
    "'roster authority save'.\n";

// Names the tokens that the change in this reply has ended, and prints its advice.
void print_ended_tokens(const Console& console, const ApiResult& result);

// Returns `given`, or else a line of standard input: all users can read the arguments of programs, and
// any of them could use the token first. `group`: "" for `roster join`, or "sites ".
Input take_token(const Console& console, const std::string& given, std::string_view group);

class AgentStart {
public:
    // Returns true, after a short pause, if the request should be retried: the agent has announced its
    // restart, or cannot be reached since then. Gives up after 30 seconds.
    bool is_awaited(const ApiResult& result);
    // Pauses, and returns true until the 30 seconds are over.
    bool has_time();

private:
    std::chrono::steady_clock::time_point until_ =
        std::chrono::steady_clock::now() + std::chrono::seconds(30);
    bool starts_ = false;
};

// This host's cluster, from /v1/roster/cluster.
struct ClusterState {
    std::string name;  // empty: the host belongs to none
    std::string role;
    std::string address;
    bool is_connected = false;
    bool is_ready = false;  // the agent has read the catalog, and the host is a member
    std::string process;    // another one after a restart; empty: an earlier release
};
std::variant<ClusterState, ApiFailure> read_cluster(const ApiResult& result);
// Waits until the restarted agent is a member of its cluster and has read the catalog, so that the next
// command finds both. Returns nothing if that takes too long.
std::optional<ClusterState> await_cluster(const ApiClient& api, const ClusterState& before);

}  // namespace agent::cli
