#pragma once
// Runs a reload command, and proves its effect where that is possible.
//
// Fed by:  sinks and files.
// Thread:  the one that runs `io`; processes are looked up on a thread of `disk`.
// Holds:   `nginx -s reload` and `systemctl reload nginx` only send a signal. They succeed even if
//          nginx rejects its files, for example because a port is in use. A new worker is the proof.
//          Its absence is a failure only if the program had workers that we could see, and always
//          replaces them. Otherwise the command's exit code decides.
// Source:  "Controlling nginx" in its documentation.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/workers.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <filesystem>
#include <string>
#include <vector>

namespace agent::host {

struct Reload {
    std::vector<std::string> command = {};      // empty: something else reloads the program
    std::chrono::milliseconds timeout{30'000};  // of the command, and again for its effect
    std::filesystem::path pid_file = {};        // of the program; empty: the command may name it
    std::filesystem::path control_groups = "/sys/fs/cgroup";
};

// Waits for the disk. A program that cannot be found counts as not running.
Workers find_workers(const Reload& how);
// Returns the name of the program if it certainly does not run; otherwise nothing. Call it if
// find_workers() has not found it running. Waits for the disk.
std::string find_stopped(const Reload& how);

// `before` is the result of find_workers() before the program could read the new files.
coord::Task<coord::Fallible> reload(boost::asio::io_context& io,
                                    Programs& programs,
                                    coord::Executor& disk,
                                    Reload how,
                                    Workers before);

}  // namespace agent::host
