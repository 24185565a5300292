// Tested by: tests/system/job_units_test.py
#include "agent/base/host/boot_id.hpp"

#include <fstream>
#include <sstream>

namespace agent::host {

// A container that reboots keeps the kernel's id, but gets another first process.
std::string boot_id() {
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

}  // namespace agent::host
