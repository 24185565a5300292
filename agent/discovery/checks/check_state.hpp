#pragma once
// The status of one check: its results with the thresholds applied. Time is an argument.
//
// Fed by:  CheckRunner, with each result.
// Read by: CheckRunner: what to report, when to deregister.
// Thread:  agent; pure.
// Holds:   a check leaves critical after `success_before_passing` successes in a row, and becomes
//          critical after `failures_before_critical` failures in a row. A failure never improves
//          the status. The very first success counts at once, and so does the first failure of a
//          check that has always been critical. Failures do not count before the start period is
//          over or the check has succeeded once.
// Source:  Consul's StatusHandler for the counting; Docker's start period.

#include "agent/base/model/service.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

namespace agent::checks {

// Shorter intervals and times to deregister are mostly numbers that were not meant as nanoseconds.
inline constexpr std::chrono::milliseconds check_time_min{1'000};
// A service is deregistered sooner than this only if a result shows that it is still critical.
inline constexpr std::chrono::milliseconds deregister_patience{60'000};

class CheckState {
public:
    using Time = std::chrono::steady_clock::time_point;

    // `status` is the initial one. If it has an output, it is from a run before a restart.
    CheckState(const CheckDefinition& definition, CheckStatus status, Time now);

    // Returns the status to report, if this result changes it.
    std::optional<CheckStatus> decide(CheckStatus result, Time now);
    // The status was set from outside: a TTL check was reported, or has expired.
    void set(CheckStatus status, Time now);

    // Its output is the one that was set().
    [[nodiscard]] const CheckStatus& status() const { return status_; }
    [[nodiscard]] bool has_run() const { return has_run_; }
    // When the service is to be deregistered; empty if the check is not critical, or has no limit.
    [[nodiscard]] std::optional<Time> deregister_at() const;

private:
    bool counts(Health result, Time now);
    void store(CheckStatus status, Time now);

    int successes_needed_;
    int failures_to_warning_;
    int failures_to_critical_;
    std::chrono::milliseconds deregister_after_;
    Time start_over_;          // The end of the start period; the first success moves it back.
    CheckStatus status_;       // after decide() without the output: the registrar keeps that
    std::size_t output_hash_;  // of the last output
    bool has_run_;
    int successes_ = 0;  // In a row.
    int failures_ = 0;
    std::optional<Time> critical_since_;
    Time confirmed_until_ = Time::min();  // A critical status is certain up to then.
};

// Says which times of the check are too short to be followed; empty: none.
std::string describe_raised_times(const CheckDefinition& check);

// The status of a TTL check that was not reported in time.
CheckStatus expired(const CheckStatus& last);

}  // namespace agent::checks
