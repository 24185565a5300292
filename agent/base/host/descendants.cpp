#include "agent/base/host/descendants.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <string>
#include <sys/prctl.h>
#include <unistd.h>

namespace agent::host {

std::vector<::pid_t> children_of(::pid_t process) {
    std::vector<::pid_t> children;
    std::error_code gone;
    const auto tasks = "/proc/" + std::to_string(process) + "/task";
    for (const auto& task : std::filesystem::directory_iterator(tasks, gone)) {
        std::ifstream list(task.path() / "children");
        for (::pid_t child = 0; list >> child;) children.push_back(child);
    }
    return children;
}

int signal_descendants(int signal, const std::vector<::pid_t>& others) {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    auto found = children_of(::getpid());
    std::erase_if(found, [&](::pid_t child) {
        return std::find(others.begin(), others.end(), child) != others.end();
    });
    for (std::size_t i = 0; i < found.size(); ++i) {
        const auto below = children_of(found[i]);
        found.insert(found.end(), below.begin(), below.end());
        ::kill(found[i], signal);
    }
    return static_cast<int>(found.size());
}

}  // namespace agent::host
