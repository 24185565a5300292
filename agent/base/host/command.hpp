#pragma once
// Runs a command from the configuration: a check, a reload, or a program that gets a notification.
//
// Fed by:  sinks, alerts, files, jobs, repair.
// Thread:  the one that runs `io`; the command is a process of its own.
// Fails:   with the end of the command's output. At its timeout, or if this process dies, the
//          command is killed with its process group.

#include "agent/base/host/programs.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace agent::host {

struct Command {
    std::vector<std::string> args;  // the program first; empty: nothing is run
    std::chrono::milliseconds timeout{30'000};
    std::string input = {};
};

coord::Task<coord::Fallible>
run_command(boost::asio::io_context& io, Programs& programs, Command command);

}  // namespace agent::host
