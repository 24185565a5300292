#pragma once
// The worker processes of a program such as nginx, which read its configuration when they start.
//
// Fed by:  Placing, with the program's pid file.
// Thread:  any that may wait for a disk.
// Source:  proc(5); cgroups(7). Where /proc hides the processes of other users, as from the
//          packaged agent, they are found in the control group of their systemd service.

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace agent::sinks {

struct Worker {
    ::pid_t process = 0;
    std::optional<std::chrono::milliseconds> age = {};  // none: not known
};

struct Workers {
    bool is_running = false;   // the program
    bool is_hidden = false;    // it runs, but its workers cannot be seen
    std::string program = {};  // "nginx"
    std::vector<Worker> all = {};

    [[nodiscard]] bool has(::pid_t process) const;
};

Workers find_workers(const std::filesystem::path& pid_file);

// Returns the name of the program that a process runs, or of its systemd service if /proc hides the
// process. Empty: unknown.
std::string program_of(::pid_t process);

// Whether a reload of the program always starts new workers.
bool replaces_workers(const std::string& program);

}  // namespace agent::sinks
