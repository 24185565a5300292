#pragma once
// Finds the jobs that do not go on.
//
// Fed by:  JobEngine on the master, with the index.
// Thread:  any; a pure function.
// Holds:   a job is not stuck while a host works for it, because that work has a timeout.

#include "agent/base/model/problem.hpp"
#include "modules/fleet/jobs/job_index.hpp"

#include <chrono>
#include <cstdint>

namespace agent::jobs {

inline constexpr std::chrono::seconds stuck_after{60};  // without any change
inline constexpr std::chrono::hours halfway_shown{1};

// A running job for which no host works is a problem. A job that has failed before it reached all
// its hosts is a notice, until it is ordered again. `now_ms`: by the core's clock.
Problems find_stuck_jobs(const JobIndex& index,
                         std::chrono::steady_clock::time_point now,
                         std::int64_t now_ms);

}  // namespace agent::jobs
