#pragma once
// Waits until a drain is in force, or until no new clients come.
//
// Fed by:  `roster drain` and `roster split`; the agent's answers.
// Thread:  main's, which waits.
// Fails:   at the deadline it says what is missing, and the exit code is 75.

#include "agent/cli/console.hpp"
#include "agent/cli/services/drain_request.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {

inline constexpr std::chrono::seconds drain_wait_default{30};
inline constexpr std::chrono::seconds wait_after_caches{5};  // unless --wait is given

// Waits until the other sites have confirmed a change, and then for their DNS caches.
class SiteWait {
public:
    using Clock = std::chrono::steady_clock;

    // `in_force`: the agent's answer, if the change is in force and this site's caches are yet to expire.
    explicit SiteWait(const std::optional<DrainedTarget>& in_force);

    void add_waits(const DrainOptions& options, Clock::time_point give_up, DrainedTarget& to);
    // A silent site spoils only the drain of a whole site. Returns the exit code.
    [[nodiscard]] int conclude(const Console& console, const DrainOptions& options) const;

private:
    void confirm(const DrainOptions& options, Clock::time_point give_up, DrainedTarget& to);

    bool is_confirmed_ = false;
    std::vector<std::string> silent_;
    Clock::time_point caches_expire_ = Clock::now();
};

std::string format_waits(const DrainedTarget& target);
// Ends the wait if only xDS clients are left, and they have had their time. They then cause a warning.
void excuse_xds_clients(DrainedTarget& target, SiteWait::Clock::duration waited, bool is_time_up);
// Also warns of those clients.
void warn_of_stale_hosts(const Console& console,
                         const DrainOptions& options,
                         const DrainedTarget& target);

// Both return the exit code. Another host's agent publishes its drains a moment later, unless it
// cannot write.
int wait_until_published(const Console& console, const DrainOptions& options);
// The drain of a `site` is in force already.
int wait_for_clients(const Console& console,
                     const DrainOptions& options,
                     const std::optional<DrainedTarget>& site = {},
                     bool* has_lapsed_clients = nullptr);

}  // namespace agent::cli
