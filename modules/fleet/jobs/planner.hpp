#pragma once
// Decides what the master writes next: which hosts get their task, which are lost, when a step or a
// job ends, and which old jobs are removed.
//
// Fed by:  Dispatcher, with the index, which must have all that this master has written.
// Thread:  agent; it has no clock.
// Holds:   each transaction checks the versions that it was decided on, so a plan that is out of
//          date does no harm. A task is claimed by its host or withdrawn here, never both. A host
//          whose services did not come back, or whose result is unknown, keeps its place in the
//          batch. The hosts of a group never act all at once.

#include "coord/client/client.hpp"
#include "modules/fleet/jobs/job_index.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::jobs {

inline constexpr std::chrono::seconds claim_patience{30};
// For a host that has claimed its task, after the end of its session. It may ask for more.
inline constexpr std::chrono::seconds absence_patience{10};
// A job that has had no master for longer may be from a copy of the disks, and hosts may have done it.
inline constexpr std::chrono::minutes rest_max{10};
// The core has lost the claims that were made after its snapshot.
inline constexpr const char* not_continued_after_restore =
    "not continued, because the core was restored or recovered; hosts that are not listed as done "
    "may have run it all the same";
inline constexpr std::size_t transactions_max = 256;  // of one plan
inline constexpr std::chrono::hours sweep_every{1};
inline constexpr std::size_t jobs_kept = 100;
inline constexpr std::size_t tasks_kept = 20'000;
inline constexpr std::chrono::hours job_kept_for{7 * 24};

enum class Presence : std::uint8_t { away, earlier_release, there };

struct Situation {
    const JobIndex& index;
    std::function<Presence(const std::string& host)> find_host;
    std::chrono::steady_clock::time_point now = {};
    std::int64_t now_ms = 0;  // by the core's clock; 0: unknown
    // Whether the cluster knows the host no more, not even as an absent one. May be empty.
    std::function<bool(const std::string& host)> is_forgotten = {};
};

using Transaction = std::vector<coord::Op>;

class Planner {
public:
    // `since_ms`: when this master took over, by the core's clock.
    Planner(std::int64_t fence, std::int64_t since_ms) : fence_(fence), since_ms_(since_ms) {}

    std::vector<Transaction> plan(const Situation& situation);

private:
    class Step;
    struct Silence {
        std::int32_t version = 0;  // of the task
        std::chrono::steady_clock::time_point since;
    };
    using Silences = std::map<std::pair<Number, std::string>, Silence>;

    void remove_forgotten(const Situation& situation, std::vector<Transaction>& plan);

    std::int64_t fence_;
    std::int64_t since_ms_;
    Silences silent_;
    std::set<std::string> forgotten_;  // at the last sweep
    std::chrono::steady_clock::time_point next_sweep_;
};

}  // namespace agent::jobs
