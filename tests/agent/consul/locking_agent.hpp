#pragma once
// The parts of an agent that hold sessions and locks, connected to an ensemble.
//
// Thread:  the test's, which runs the loop with run_until.

#include "agent/consul/consul_store.hpp"
#include "agent/consul/session_checks.hpp"
#include "agent/consul/session_keeper.hpp"
#include "tests/agent/consul/records.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace agent::consul {

class LockingAgent {
public:
    LockingAgent(boost::asio::io_context& io, const std::string& connect, const std::string& node)
        : io_(io), agent_(io, {.connect = connect, .node = node}) {
        keeper.start();
        kv.start();
        store.start();
        agent_.start();
        EXPECT_TRUE(agent_.await_settled());
        EXPECT_TRUE(coord::run_task(io, store.sync()));
    }
    ~LockingAgent() {
        keeper.end();
        store.stop();
        kv.stop();
    }
    LockingAgent(const LockingAgent&) = delete;
    LockingAgent& operator=(const LockingAgent&) = delete;

    std::string create(const Session& session = test_session()) {
        return coord::run_task(io_, store.create(session)).value();
    }
    // Returns why it failed, or nothing.
    std::string run(KvOperation operation) {
        std::vector<KvOperation> one;
        one.push_back(std::move(operation));
        const auto done = coord::run_task(io_, store.run(std::move(one)));
        if (!done) return done.error().message();
        return done->failures.empty() ? "" : done->failures.front().what;
    }
    std::string lock(const std::string& key, const std::string& session) {
        return run({KvVerb::lock, key, "value", 0, 0, session});
    }
    [[nodiscard]] std::string owner(const std::string& key) const {
        const auto entry = kv.find(key);
        return entry ? entry->session : "no such key";
    }
    RunningAgent& agent() { return agent_; }

private:
    boost::asio::io_context& io_;
    RunningAgent agent_;

public:
    std::chrono::steady_clock::duration later{};  // how much the keeper's clock is ahead
    keys::KvStore kv{agent_.client()};
    ConsulStore store{agent_.client(), kv};
    SessionKeeper keeper{agent_.client(), agent_.catalog(), kv, store, [this] {
                             return std::chrono::steady_clock::now() + later;
                         }};
};

}  // namespace agent::consul
