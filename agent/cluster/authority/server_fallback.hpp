#pragma once
// Takes the session of a server's agent to another server, while its own has no leader or no room on
// its disk. So one cut link between two servers removes no host, and health is still written.
//
// Fed by:  the embedded core, with its leader and its links.
// Read by: the client, which tries the servers in this order.
// Thread:  agent. Any thread may call is_away() and find_whereabouts().
// Holds:   the agent returns when its own server has had both for five seconds. A server that
//          reaches no other keeps its agent.

#include "agent/base/model/problem.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/membership.hpp"
#include "coord/client/client.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

namespace agent::authority {

struct ServerFallbackOptions {
    std::string own;  // the address by which the client knows the embedded core
    std::function<std::uint64_t()> member;
    std::function<std::string()> leader;  // its address; empty: there is none
    std::function<bool()> is_full;
    std::function<bool(const coord::MembershipAnswer&)> others_have_room;
    std::function<coord::Task<coord::MembershipAnswer>()> list_servers;
};

class ServerFallback {
public:
    ServerFallback(coord::Client& client, ServerFallbackOptions options);

    void start() { watching_.start(); }
    void stop() { watching_.stop(); }
    void on_session_state(coord::SessionState state);

    // Whether another server has the session now.
    [[nodiscard]] bool is_away() const { return is_away_; }
    struct Whereabouts {
        std::string server;  // its host
        std::string leader;  // as last known; at least another server
    };
    [[nodiscard]] Whereabouts find_whereabouts() const;
    [[nodiscard]] Problems problems() const;

private:
    using Clock = std::chrono::steady_clock;

    coord::Task<void> watch(coord::Loop::Run run);
    void rank(std::vector<std::string> others, bool prefers_own);

    coord::Client& client_;
    const ServerFallbackOptions options_;
    bool was_well_ = false;
    Clock::time_point since_ = Clock::now();  // `was_well_` has not changed
    Clock::time_point stays_until_;           // on its own server, if that has a leader
    std::vector<std::string> others_;         // that the client may use
    std::string ranked_;
    std::string last_leader_;
    std::atomic<bool> is_away_ = false;
    mutable std::mutex mutex_;  // for `away_`, which the http thread reads
    Whereabouts away_;
    coord::Loop watching_;
};

}  // namespace agent::authority
