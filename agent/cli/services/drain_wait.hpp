#pragma once
// Waits until a drain is in force, or until no new clients come.
//
// Fed by:  `roster drain`; the agent's answers.
// Thread:  main's, which waits.
// Fails:   at the deadline it says what is missing, and the exit code is 75.

#include "agent/cli/console.hpp"
#include "agent/cli/services/drain_request.hpp"

#include <chrono>
#include <optional>

namespace agent::cli {

inline constexpr std::chrono::seconds drain_wait_default{30};

// Both return the exit code. Another host's agent publishes its drains a moment later, unless it
// cannot write.
int wait_until_published(const Console& console, const DrainOptions& options);
// The drain of a `site` is in force already.
int wait_for_clients(const Console& console,
                     const DrainOptions& options,
                     const std::optional<DrainedTarget>& site = {});

}  // namespace agent::cli
