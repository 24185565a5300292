#pragma once
// Runs a command from the configuration, to validate a file, reload a balancer or pass on
// instances.
//
// Fed by:  Placing, ExecSink.
// Thread:  agent; the command is a process of its own.
// Fails:   an error message with the end of the command's output. At its timeout, the command is
//          killed with everything that it started.

#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace agent::sinks {

struct Command {
    std::vector<std::string> args;  // the program first; empty: nothing is run
    std::chrono::milliseconds timeout{30'000};
    std::string input = {};
};

// Returns an error message; empty if the command succeeded.
coord::Task<std::string> run_command(boost::asio::io_context& io, Command command);

}  // namespace agent::sinks
