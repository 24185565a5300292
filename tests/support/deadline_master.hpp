#pragma once
// A DeadlineKeeper whose clocks the test sets. The test also makes it the master.

#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>

namespace agent {

struct DeadlineMaster {
    explicit DeadlineMaster(coord::Client& client)
        : keeper(
              client, [this] { return boot_time(); }, [this] { return now_ms(); }) {
        keeper.start();
    }

    // Both clocks also run by themselves, because the keeper waits for real timers.
    [[nodiscard]] host::BootTime boot_time() const {
        const auto running = std::chrono::steady_clock::now() - booted;
        return host::BootTime(std::chrono::floor<std::chrono::milliseconds>(running) + skipped);
    }
    [[nodiscard]] std::int64_t now_ms() const {
        return booted_ms + boot_time().time_since_epoch().count();
    }

    const std::chrono::steady_clock::time_point booted = std::chrono::steady_clock::now();
    std::chrono::milliseconds skipped{0};        // Raise it to let time pass.
    std::int64_t booted_ms = 1'769'000'000'000;  // Change it to step the time of day.
    deadlines::DeadlineKeeper keeper;
};

}  // namespace agent
