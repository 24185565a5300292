#pragma once
// Shows the hosts of a push live, and then how it has ended.
//
// Fed by:  `roster files push` and `rollback`.
// Thread:  main's.
// Holds:   the push does not depend on this process. After a withdrawn version, it returns when the
//          hosts have gone back.
// Fails:   exit_failed: no file was touched. See ExitCode for the others.

#include "agent/cli/api_client.hpp"
#include "modules/fleet/commands/job_flags.hpp"

#include <string>

namespace agent::cli::fleet {

// `answer`: the agent's reply to the push. `command` is for messages: "files push".
int follow_push(const Console& console,
                const std::string& command,
                const JobFlags& flags,
                const ApiResult& answer);

}  // namespace agent::cli::fleet
