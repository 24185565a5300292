#pragma once
// Asks the agent for the gate's permit to restart a service's program, and holds it.
//
// Fed by:  `roster run --env`.
// Thread:  main's.
// Holds:   the permit ends within ten seconds if this process does. An agent that has no gate, or
//          refuses the request, holds up no restart. A restart that has failed at its deadline gets
//          a permit only for another change, or if the instance stops serving.
// Fails:   while the agent does not answer, there is no permit.

#include "agent/cli/api_client.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::cli {

class RestartPermit {
public:
    struct Options {
        std::string http_addr;
        std::string service_id;
        bool is_forced = false;
        std::chrono::milliseconds
            patience{};  // from the change, or from the last instance that came back
    };
    RestartPermit(boost::asio::io_context& io, const Console& console, Options options);

    // Tries once. If it must wait, it prints for what, unless it has just done so. `change` is the
    // index of the key's change, which is the same on all hosts. Go on calling it after a failure:
    // that keeps the problem in `roster status`.
    coord::Task<bool> take(std::uint64_t change);
    // Call it with the permit. If another instance can take the clients, it drains this one, and
    // waits until no new clients come, for 30 s at most. The deregistration ends the drain.
    coord::Task<void> drain();
    // Call it every few seconds at least. Returns whether the permit is still needed, because the
    // instance has not served for a while.
    coord::Task<bool> renew();
    coord::Task<void> release();  // also ends a wait or a failure

private:
    void say_once(const std::string& text);

    boost::asio::io_context& io_;
    const Console& console_;
    const ApiClient api_;
    const std::string path_;
    const std::string drain_path_;
    const bool is_forced_;
    const std::chrono::milliseconds patience_;
    std::chrono::steady_clock::time_point deadline_;
    std::string failure_;  // why the restart for this change has given up
    bool should_drain_ = false;
    std::uint64_t change_ = 0;
    std::vector<std::string> after_;  // instances that have restarted for it, and are not back
    std::string said_;
};

}  // namespace agent::cli
