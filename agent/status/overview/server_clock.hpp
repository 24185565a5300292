#pragma once
// The time with which this host's server stamps writes: the host's clock, except for a step that
// the other hosts' clocks have not taken.
//
// Fed by:  the host's clocks; ClockPoll, with those of other hosts.
// Read by: the embedded core. So EnsembleClock has this time, on all agents of this server.
// Thread:  agent. now_ms() may be called from any thread.
// Holds:   the time is always one that this host's clock has had, or its continuation. Other hosts
//          only choose between the two.

#include "agent/base/host/clocks.hpp"
#include "agent/base/model/problem.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace agent::overview {

class ServerClock {
public:
    static constexpr std::int64_t step_ms_min = 2'000;
    // It follows a step after this time, unless most hosts contradict it.
    static constexpr std::chrono::minutes undecided_for{10};

    explicit ServerClock(const host::Clocks& clocks);

    [[nodiscard]] std::int64_t now_ms() const;  // since 1970

    // Follows small corrections of the host's clock. Returns the step that it has not followed:
    // positive if the host's clock is ahead. Call it every second.
    std::int64_t look();
    // `ahead_ms`: how far the clock of each host that has answered is ahead of this host's.
    void judge(const std::vector<std::int64_t>& ahead_ms, std::size_t asked);

    // Tells of a clock that differs from most others without a step, such as since the boot.
    [[nodiscard]] Problems problems() const;

private:
    [[nodiscard]] std::int64_t own_boot_ms() const;

    const host::Clocks& clocks_;
    std::atomic<std::int64_t> boot_ms_;  // when this host has booted, by the server's time
    std::optional<std::chrono::nanoseconds> undecided_since_;  // counted from the boot
    const char* fault_ = nullptr;
};

}  // namespace agent::overview
