#pragma once
// Takes the master's lock away from an agent whose server stores nothing.
//
// An agent whose server has a full disk cannot always move to another: see ServerFallback. It can then
// neither do the master's duties nor resign, and its session lives on. So the leader's agent acts.
//
// Fed by:  the leader's list of servers, once a second.
// Thread:  agent.
// Holds:   it removes only the znodes of the owner that it has read. That owner has ended its duties
//          long before: it could not prove that it was still the master.
// Fails:   never. It tries again after a second.

#include "agent/status/overview/core_state.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/membership.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace agent::overview {

struct StuckMasterOptions {
    std::string lock;             // its path
    std::function<bool()> leads;  // this agent's server
    std::function<coord::Task<coord::MembershipAnswer>()> list_servers;
    // Returns the raft_id of a node; empty: it has no server, or is not known.
    std::function<std::string(const std::string& node)> find_server;
    std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

class StuckMaster {
public:
    static constexpr bool has_no_problems = true;

    StuckMaster(coord::Client& client, StuckMasterOptions options);

    void start() { loop_.start(); }
    void stop() { loop_.stop(); }

private:
    coord::Task<void> look(coord::Loop::Run run);

    coord::Client& client_;
    const StuckMasterOptions options_;
    StuckServers stuck_;
    coord::Loop loop_{client_.io(),
                      "stuck master",
                      {.every = std::chrono::seconds(1)},
                      [this](const auto& run) { return look(run); }};
};

}  // namespace agent::overview
