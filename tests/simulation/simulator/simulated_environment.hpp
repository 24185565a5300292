#pragma once
// The outside of a simulated agent. Its clocks, threads and test connections are those of the real
// program, on the simulator's libc. It has no systemd, and the driver plays the programs that it runs.

#include "agent/base/host/environment.hpp"
#include "tests/simulation/simulator/hosts.hpp"
#include "tests/simulation/simulator/reports.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <string>

namespace simulation {

// Calls `work` with the Environment of the running process. The driver knows that as `owner`.
void with_environment(Id owner, const std::function<void(const agent::host::Environment&)>& work);

// Ends a program that an agent has started, unless it has ended already.
void end_child(Id child, int exit_code, std::string output);

}  // namespace simulation
