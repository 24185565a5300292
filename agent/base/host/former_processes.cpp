#include "agent/base/host/former_processes.hpp"

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace agent::host {
namespace {

bool has_ended(int process) {
    ::pollfd ready{.fd = process, .events = POLLIN, .revents = 0};
    return ::poll(&ready, 1, 0) > 0;
}

}  // namespace

void FormerProcesses::add(::pid_t process) {
    any_left();  // An ended process may have had the same number.
    if (left_.contains(process)) return;
    const auto descriptor = static_cast<int>(::syscall(SYS_pidfd_open, process, 0));
    if (descriptor < 0) return;
    left_[process] = std::shared_ptr<const int>(new int(descriptor), [](const int* held) {
        ::close(*held);
        delete held;
    });
}

bool FormerProcesses::any_left(::pid_t but) {
    std::erase_if(left_, [](const auto& one) { return has_ended(*one.second); });
    return left_.size() > left_.count(but);
}

}  // namespace agent::host
