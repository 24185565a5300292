#pragma once
// Creates, lists and forgets shares of work as a whole.
//
// Fed by:  Membership; Coordination, for the HTTP API.
// Thread:  the Client's.
// Holds:   a share with a worker is never forgotten, and no worker can join one that is half
//          forgotten. The next caller completes what a dead one has begun.
// Fails:   the client's errors, and those that each function names.

#include "coord/client/client.hpp"
#include "modules/fleet/shares/records.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::shares {

struct ListedWorker {
    WorkerRecord record;
    std::int64_t since_ms = 0;  // since 1970
};

struct ListedShare {
    std::string name;
    std::uint32_t parts = 0;
    std::uint32_t done = 0;
    std::vector<ListedWorker> workers = {};  // the oldest first
};

inline constexpr std::size_t workers_listed_max = 10'000;  // then further shares are left out

// Fails: no_node.
coord::Task<coord::Result<ListedShare>> read_share(coord::Client& client, std::string name);
coord::Task<coord::Result<std::vector<ListedShare>>> list_shares(coord::Client& client);

// Creates the share with this number of parts, if it is missing. One without workers starts over if it is
// finished, if it has another number of parts, or if the caller asks for it.
// Fails: bad_arguments if its workers have another number; quota_exceeded for too many shares.
coord::Task<coord::Error>
open_share(coord::Client& client, std::string name, std::uint32_t parts, bool anew);

// Removes the share and what is done of it. Fails: not_empty while it has workers; no_node.
coord::Task<coord::Error> forget_share(coord::Client& client, std::string name);

}  // namespace agent::shares
