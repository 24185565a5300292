#pragma once
// The clocks of a host, which a test can set.

#include "agent/base/host/clocks.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace agent {

class SetClocks final : public host::Clocks {
public:
    static constexpr std::int64_t noon_ms = 1'769'000'000'000;

    [[nodiscard]] std::int64_t wall_ms() const override {
        return noon_ms + (running + error).count();
    }
    [[nodiscard]] std::chrono::nanoseconds since_boot() const override { return running; }
    [[nodiscard]] std::chrono::nanoseconds thread_time() const override { return {}; }
    [[nodiscard]] std::string boot_id() const override { return boot; }

    std::chrono::milliseconds running{0};  // since the boot, which was at noon
    std::chrono::milliseconds error{0};    // of the time of day
    std::string boot = "first/1";
};

}  // namespace agent
