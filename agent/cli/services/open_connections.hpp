#pragma once
// Names the connections that are still open after a drain, and waits for them or closes them.
//
// Fed by:  `roster drain`, when no new clients come; the agent's answers.
// Thread:  main's, which waits.
// Holds:   it says that no connection is open only if the agent knows that. It closes only sockets
//          that the drained instances have accepted, and none while new clients may come.
// Fails:   open connections are a warning, unless they were to end. Then the exit code is 75, or 1
//          if they cannot be closed from here.

#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>

namespace agent::cli {

struct OpenConnectionsPlan {
    std::function<ApiResult()> ask;  // GET /v1/roster/drain with ?connections
    std::string http_addr;
    std::optional<std::chrono::steady_clock::time_point> wait_until = {};
    bool closes = false;  // after the wait
};

// Returns the exit code.
int settle_connections(const Console& console, const OpenConnectionsPlan& plan);

}  // namespace agent::cli
