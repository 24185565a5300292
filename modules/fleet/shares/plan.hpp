#pragma once
// Decides how many parts of a share each worker takes, and which it gives up.
//
// Fed by:  Membership, with the list of workers and with the parts that are free.
// Thread:  any; pure functions.
// Holds:   all workers compute the same quotas from the same list. Quotas differ by one at most,
//          unless a worker has no room for more. No quota shrinks when a worker goes, and none grows
//          when one joins: so only the parts of the former move, and only those for the latter.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::shares {

using Part = std::uint32_t;  // from 0
using Parts = std::set<Part>;

// A worker, as the name of its znode describes it: "<session>-<capacity>-<number>".
struct WorkerName {
    std::string name;
    std::uint32_t capacity = 0;  // parts that it runs at a time
    std::int64_t number = 0;     // the oldest worker has the lowest
};

// Returns the workers among `names`, the oldest first.
std::vector<WorkerName> read_worker_names(const std::vector<std::string>& names);

// Returns how many parts each worker may hold: as if they were dealt like cards, to all who have
// room.
std::vector<std::uint32_t> compute_quotas(std::uint32_t parts,
                                          const std::vector<WorkerName>& workers);

// The state of a worker's programs.
struct Work {
    Parts running = {};  // including those that are being stopped
    Parts done = {};
};

struct Moves {
    Parts finish;   // to mark as done
    Parts release;  // above the quota, and their programs have ended
    Parts stop;     // above the quota, but their programs still run
    std::size_t wanted = 0;
};

Moves decide(const Parts& held, const Work& work, std::uint32_t quota);

// Returns the parts that are not among `taken`, the first to take at the end. Each of `count`
// workers begins at another place, so that they rarely ask for the same part.
std::vector<Part> order_free(std::uint32_t parts,
                             const std::vector<std::string>& taken,
                             std::size_t rank,
                             std::size_t count);

// "0-9,17,20-21"
std::string format_ranges(const Parts& parts);

}  // namespace agent::shares
