#pragma once
// The flags that every job has: its hosts, its batches, and how long the command waits.
//
// Fed by:  `roster jobs run`, `roster files push`.
// Thread:  main's.

#include "modules/fleet/jobs/job_request.hpp"

#include <boost/json/object.hpp>

#include <string>

namespace CLI {
class App;
}

namespace agent::cli::fleet {

struct JobFlags {
    jobs::Targets targets;
    std::string wait;   // a duration; empty: until the job has ended
    std::string pause;  // a duration; only for `jobs run`
    bool json = false;
    std::string http_addr;
};

void add_job_flags(CLI::App& command, JobFlags& flags);

// For CLI::Option::check(): returns why this cannot name a command or a set; empty if it can.
std::string check_plain_name(const std::string& name);

// The part of a request's body that has them.
boost::json::object targets_json(const jobs::Targets& targets);

}  // namespace agent::cli::fleet
