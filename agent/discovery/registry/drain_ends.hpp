#pragma once
// When drains end by themselves, by the core's clock.
//
// Fed by:  Drains, with each `until` that it reads; the core, which stamps every write.
// Read by: Drains.
// Thread:  agent.
// Holds:   a moment is fixed when the drain is first seen, so that setting a clock does not move it.

#include "coord/client/client.hpp"
#include "coord/recipe/ensemble_clock.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace agent::registry {

class DrainEnds {
public:
    using TimePoint = std::chrono::steady_clock::time_point;

    // The clocks are those of EnsembleClock. All times here are milliseconds since 1970.
    DrainEnds(coord::Client& client,
              std::function<std::int64_t()> own_ms,
              std::function<std::chrono::nanoseconds()> since_boot);

    // Call it for each drain in a znode that has just been read, written at `written_ms`.
    void note(std::int64_t until_ms, std::int64_t written_ms);
    // Everything that exists has been read on this connection: what comes now has just been written.
    void caught_up() { attached_ = client_.attached_after(); }

    // Returns nothing until the core's time is known: this host's clock may be wrong.
    std::optional<TimePoint> find(std::int64_t until_ms);
    [[nodiscard]] bool is_over(std::int64_t until_ms, TimePoint now) const;
    void forget_old(TimePoint now);
    void stop() { clock_.stop(); }

private:
    coord::Client& client_;
    coord::EnsembleClock clock_;
    bool is_looking_ = false;  // for the core's time
    TimePoint attached_;       // the connection that has read everything
    std::map<std::int64_t, TimePoint> ends_;
};

}  // namespace agent::registry
