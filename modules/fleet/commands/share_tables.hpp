#pragma once
// Prints who has which parts of the shares of work, and how far they are.
//
// Fed by:  `roster jobs`, with the agent's replies.
// Thread:  any; pure functions.

#include "modules/fleet/commands/job_reply.hpp"
#include "modules/fleet/shares/plan.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct ShownWorker {
    std::string host;
    std::int64_t pid = 0;  // 0: it speaks HTTP
    shares::Parts parts;
};

struct ShownShare {
    std::string name;
    std::int64_t parts = 0;
    std::int64_t done = 0;
    std::int64_t waiting = 0;
    std::vector<ShownWorker> workers;
};

ShownShare read_share(const JsonReader& in);

// A row for each share, and one for each of its workers. Empty if there is no share.
std::string format_shares(const std::vector<ShownShare>& all,
                          const std::vector<ShownProgress>& progress);

// Removes the progress of parts that are done or have moved, and of all but `parts_max` others.
void thin_out_parts(std::vector<ShownProgress>& progress, std::size_t parts_max);

}  // namespace agent::cli::fleet
