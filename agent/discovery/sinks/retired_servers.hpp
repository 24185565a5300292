#pragma once
// Decides which servers HAProxy may delete: those that have been unused for minutes.
//
// HAProxy counts no session for a request that waits for its next attempt. If its server is deleted
// meanwhile, HAProxy can crash (2.6.12; haproxy/haproxy#2298). So a removed server stays in
// maintenance until it is safe to delete it, or until HAProxy is reloaded.
//
// Fed by:  HaproxySink, with what each comparison found.
// Thread:  agent. Pure: time is an argument.
// Holds:   the quiet time begins when a server is first seen without a session. It begins again
//          after each session, and after a restart of the agent. It is shorter if many servers wait.

#include "agent/discovery/sinks/haproxy.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace agent::sinks {

class RetiredServers {
public:
    using TimePoint = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::minutes quiet_time{5};
    static constexpr std::chrono::minutes quiet_time_min{1};  // while more than `crowd` wait
    static constexpr std::size_t crowd = 1'000;

    // `idle` are all servers of a backend that are in maintenance and have no session.
    void saw(const std::string& backend, const HaproxyServers& idle, TimePoint now);

    // Takes out the servers to delete now, and returns them, oldest first. A server that HAProxy
    // refuses to delete is seen again, and waits again. Returns one server at a time, and more only
    // if many wait: old versions can crash if they delete several at the same moment
    // (haproxy/haproxy#2733).
    std::vector<HaproxyPlace> take_due(TimePoint now);

private:
    struct Retired {
        std::string id;
        TimePoint since;
    };

    [[nodiscard]] std::size_t count() const;

    std::map<std::string, std::map<std::string, Retired>> backends_;  // both by name
};

}  // namespace agent::sinks
