#pragma once
// Runs a program while this process holds a lock.
//
// Fed by:  lock and elect.
// Thread:  main's.
// Holds:   the program and all processes that it has started end before another owner can get the lock. They
//          get SIGTERM after 70 % of the session timeout without proof that we hold the lock, and SIGKILL
//          after 90 %. There are two exceptions: a paused machine, and processes that are left when this
//          process and its guard are killed at once.
// Fails:   exit codes: exit_late, exit_no_core, exit_lost, exit_cannot_run, 128 + N for signal N.

#include "agent/base/model/service.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct HeldRunOptions {
    std::string command;  // "lock", for messages
    std::string http_addr;
    std::string name;  // of the lock; a path if it begins with '/'. Or of the service
    std::optional<std::chrono::milliseconds> wait = {};  // nullopt: forever
    bool is_shared = false;
    std::size_t owners_max = 0;  // of a semaphore; 0: it is a lock
    std::vector<std::string> program;
    // Registered while the program runs. After a loss, we wait for the lock again.
    std::optional<ServiceDefinition> service = {};
};

int run_while_held(const Console& console, const HeldRunOptions& options);

// Reports, before anything is done, what cannot work in a program that is limited to its user's
// rights. `name` is that of the command.
std::optional<ApiFailure> check_rights(const Console& console,
                                       const std::string& name,
                                       const std::vector<std::string>& words);

}  // namespace agent::cli::fleet
