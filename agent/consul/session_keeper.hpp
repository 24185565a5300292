#pragma once
// Ends expired sessions, and those with a failed check, while this agent is the master.
//
// Fed by:  the master's lock (begin, end); Catalog and ConsulStore, with their publications; the
//          renewals of all sessions.
// Thread:  agent.
// Holds:   a session that is not renewed ends after twice its time to live, by this agent's own
//          monotonic clock. The time counts from the last renewal, or from when this agent became
//          the master. Without a master no session ends: locks are held too long, but never twice.
//          A renewal in time wins, because ending a session checks the renewal's version.
// Fails:   writes that the core refuses are logged and retried after a second.

#include "agent/consul/consul_store.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <vector>

namespace agent::consul {

class SessionKeeper {
public:
    static constexpr bool has_no_problems = true;

    using TimePoint = std::chrono::steady_clock::time_point;

    SessionKeeper(coord::Client& client,
                  catalog::Catalog& catalog,
                  keys::KvStore& kv,
                  ConsulStore& store,
                  std::function<TimePoint()> clock = std::chrono::steady_clock::now);
    ~SessionKeeper();
    SessionKeeper(const SessionKeeper&) = delete;
    SessionKeeper& operator=(const SessionKeeper&) = delete;

    // Subscribes to the catalog and the store. Call it once, before those start.
    void start();
    void begin();
    void end();

    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::consul
