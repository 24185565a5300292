#pragma once
// Tells the agent how far a program is, and how it has ended.
//
// Fed by:  `roster jobs progress`; `roster lock` and `roster elect`, for their programs.
// Thread:  main's.

#include "agent/cli/commands.hpp"
#include "coord/base/async.hpp"

#include <string>
#include <utility>
#include <vector>

namespace agent::cli::fleet {

void add_progress_command(CLI::App& jobs, Choice& choice);

// The name under which the program of `roster COMMAND NAME` reports: "lock/backup".
std::string progress_name(const std::string& command, const std::string& name);

// With these variables, `roster jobs progress` needs no name, and the progress is lost if this
// process dies.
std::vector<std::pair<std::string, std::string>> progress_environment(const std::string& name,
                                                                      const std::string& http_addr);

// Gives the progress its result, if the program has reported any. Waits a second at most.
coord::Task<void>
end_progress(boost::asio::io_context& io, std::string name, std::string http_addr, int exit_code);

}  // namespace agent::cli::fleet
