#include "agent/base/host/clocks.hpp"

#include <chrono>
#include <cstdint>
#include <ctime>
#include <fstream>
#include <sstream>
#include <string>

namespace agent::host {
namespace {

std::chrono::nanoseconds read_clock(::clockid_t clock) {
    ::timespec now{};
    ::clock_gettime(clock, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

class LinuxClocks final : public Clocks {
public:
    [[nodiscard]] std::int64_t wall_ms() const override {
        return read_clock(CLOCK_REALTIME) / std::chrono::milliseconds(1);
    }
    [[nodiscard]] std::chrono::nanoseconds since_boot() const override {
        return read_clock(CLOCK_BOOTTIME);
    }
    [[nodiscard]] std::chrono::nanoseconds thread_time() const override {
        return read_clock(CLOCK_THREAD_CPUTIME_ID);
    }
    // A container that reboots keeps the kernel's id, but gets another first process.
    [[nodiscard]] std::string boot_id() const override {
        constexpr int start_time_field = 20;  // after the name: proc_pid_stat(5)
        std::string kernel;
        std::ifstream("/proc/sys/kernel/random/boot_id") >> kernel;
        std::string status;
        std::getline(std::ifstream("/proc/1/stat"), status);
        std::istringstream fields(status.substr(status.rfind(')') + 1));
        std::string started;
        for (int i = 0; i < start_time_field; ++i) fields >> started;
        return kernel + "/" + started;
    }
};

}  // namespace

const Clocks& linux_clocks() {
    static const LinuxClocks clocks;
    return clocks;
}

}  // namespace agent::host
