#include "tests/simulation/simulator/hosts.hpp"

#include "tests/simulation/simulator/descriptors.hpp"
#include "tests/simulation/simulator/scheduler.hpp"

#include <sys/file.h>
#include <utility>

namespace simulation {

Time Host::read_steady_clock() const {
    constexpr std::chrono::seconds boot_takes{10};
    return now() - booted_at + boot_takes;
}

Time Host::read_wall_clock() const {
    constexpr std::chrono::seconds year_2030{1'893'456'000};
    return year_2030 + now() + clock_error;
}

std::map<std::string, Host>& hosts() {
    static std::map<std::string, Host> all;
    return all;
}

void end_process(Process& process, int code) {
    if (std::exchange(process.has_ended, true)) return;
    for (const int number : std::exchange(process.descriptors, {})) close_descriptor(number);
    for (const int file : std::exchange(process.locked_files, {})) ::flock(file, LOCK_UN);
    process.report_end(code);
}

}  // namespace simulation
