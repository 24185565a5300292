#pragma once
// Lets a server ask a few other hosts for their clocks, and answers such questions.
//
// Fed by:  the catalog; /roster/clock/<node>, which a server empties and that host fills.
// Read by: ServerClock.
// Thread:  agent.
// Holds:   a server asks when it connects, when its clock steps, when another server comes, when a
//          host reports a wrong clock, and with growing pauses while its own clock is in doubt.
// Fails:   a host that does not answer in time has no vote. Release 0.4.0 never answers.

#include "agent/base/host/clocks.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/overview/server_clock.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/client/client_options.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::overview {

class ClockPoll {
public:
    static constexpr std::size_t asked_max = 8;

    // `server`: null if this host has none. `patience`: for the answers; its half is their error.
    ClockPoll(coord::Client& client,
              const host::Clocks& clocks,
              std::string node,
              ServerClock* server,
              std::chrono::milliseconds patience = std::chrono::seconds(1));

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

private:
    using Differences = std::vector<std::int64_t>;  // by which other clocks are ahead, in ms

    coord::Task<void> answer(coord::Loop::Run run);
    void watch_own_clock();
    coord::Task<void> poll(coord::Loop::Run run);
    coord::Task<std::optional<Differences>> ask(std::vector<std::string> paths,
                                                coord::Loop::Run run);

    coord::Client& client_;
    const host::Clocks& clocks_;
    const std::string node_;
    ServerClock* const server_;
    const std::chrono::milliseconds patience_;
    std::set<std::pair<bool, std::string>> hosts_;  // the others, servers first; only on a server
    std::vector<std::string> asked_;                // the paths of the last poll
    std::int64_t step_ms_ = 0;                      // as of its last change
    coord::Backoff pauses_{std::chrono::seconds(1), std::chrono::minutes(1)};
    coord::Loop answering_;
    coord::Loop watching_;
    coord::Loop polling_;
};

}  // namespace agent::overview
