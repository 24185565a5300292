#pragma once
// Prints jobs, one job's hosts, and the commands that hosts allow.
//
// Fed by:  `roster jobs`, with the agent's replies.
// Thread:  any; pure functions.

#include "modules/fleet/commands/job_reply.hpp"

#include <string>
#include <vector>

namespace agent::cli::fleet {

struct ShownJobs {
    std::vector<ShownJob> jobs;
    std::vector<ShownProgress> progress;
};
struct ShownCommand {
    std::string name;
    jobs::Params params;
    std::vector<std::string> nodes;
};

ShownJobs read_jobs(const JsonReader& in);
ShownCommand read_allowed_command(const JsonReader& in);

// With all running jobs, and at most `ended_max` others. Empty if there is nothing.
std::string format_jobs(const Console& console, const ShownJobs& all, std::size_t ended_max);
// The output of each host follows the table.
std::string format_job(const Console& console, const ShownJob& job);
std::string format_commands(const std::vector<ShownCommand>& commands);

}  // namespace agent::cli::fleet
