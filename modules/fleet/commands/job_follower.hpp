#pragma once
// Shows a job's hosts live, until it has ended.
//
// Fed by:  `roster jobs run`, `roster jobs show --follow`, `roster files push`.
// Thread:  main's.
// Holds:   the job does not depend on this process. If the agent does not answer, for example
//          because the job restarts it, it is asked again for five minutes.
// Fails:   exit codes: exit_ok only if every host is done; exit_late after --wait.

#include "agent/cli/api_client.hpp"
#include "modules/fleet/commands/job_flags.hpp"

#include <cstdint>
#include <string_view>

namespace agent::cli::fleet {

// `answer`: the agent's reply to the request for a job. `command` is for messages: "jobs run".
int follow_new_job(const Console& console,
                   std::string_view command,
                   const JobFlags& flags,
                   const ApiResult& answer);

int follow_job(const Console& console,
               std::string_view command,
               const JobFlags& flags,
               std::int64_t id);

}  // namespace agent::cli::fleet
