#pragma once
// The worker processes of a program such as nginx, which read its configuration when they start.
//
// Fed by:  reload() and Placing, with what they know of the program.
// Thread:  any that may wait for a disk.
// Source:  proc(5); cgroups(7). Where /proc hides the processes of other users, as from the
//          packaged agent, they are found in the control group of their systemd service.

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace agent::host {

struct Worker {
    ::pid_t process = 0;
    std::optional<std::chrono::milliseconds> age = {};  // none: not known
};

struct Workers {
    bool is_running = false;   // the program
    bool is_hidden = false;    // it runs, but its workers cannot be seen
    std::string program = {};  // "nginx"
    std::vector<Worker> all = {};
    ::pid_t master = 0;  // 0: not known, so `all` may have it too

    [[nodiscard]] bool has(::pid_t process) const;
};

Workers find_workers_by_pid_file(const std::filesystem::path& pid_file);
Workers find_workers_of_master(::pid_t master);

// For a program that replaces_workers(), in the system service of its name. Finds no workers if the
// service runs something else, such as the client of a container engine.
Workers find_workers_of_service(const std::string& program,
                                const std::filesystem::path& control_groups);

// Returns the master process of nginx or Angie that was started with `-c config`, or else the only
// one. Ignores those in containers. None if there is no such process, or more than one.
std::optional<::pid_t> find_nginx_master(const std::string& program, const std::string& config);

// Returns false only if /proc hides nothing, and has no such nginx or Angie that may read `config`.
bool may_run(const std::string& program, const std::string& config);

// Returns the name of the program that a process runs, or of its systemd service if /proc hides the
// process. Empty: unknown.
std::string program_of(::pid_t process);

// Whether a reload of the program always starts new workers.
bool replaces_workers(const std::string& program);

}  // namespace agent::host
