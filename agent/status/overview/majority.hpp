#pragma once
// Which servers of the core may be stopped now, and how many may fail before writes end.
//
// Fed by:  the servers as their leader sees them.
// Read by: Picture; /v1/operator/raft/configuration, for `roster servers`.
// Thread:  any; pure functions.
// Holds:   a voter works if it is connected, not late, and has disk space: otherwise it cannot
//          confirm new entries.

#include "agent/cluster/bulletins/bulletins.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace agent::overview {

struct Majority {
    std::size_t voters = 0;
    std::size_t working = 0;
    std::size_t needed = 0;    // for a write
    std::size_t may_fail = 0;  // of those that work
};
Majority count_majority(const std::vector<bulletins::CoreServer>& servers);

// Returns why this server must keep running; empty: it may be stopped now.
std::string why_needed(const std::vector<bulletins::CoreServer>& servers,
                       const bulletins::CoreServer& server);

// Says what the core is left with while this server is stopped; empty: it does not count anyway.
std::string foresee_stop(const std::vector<bulletins::CoreServer>& servers,
                         const bulletins::CoreServer& server);

// Warns if writes would end without this server's vote, or with the next failure; empty: the core is
// no worse off, or can still lose a server.
std::string warn_of_removal(const std::vector<bulletins::CoreServer>& servers,
                            const bulletins::CoreServer& server);

// Says in a few lines how many servers may fail, which may be stopped, and which not, and why.
std::string advise(const std::vector<bulletins::CoreServer>& servers);

}  // namespace agent::overview
