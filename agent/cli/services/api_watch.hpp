#pragma once
// Follows the agent's API: a reply by blocking queries, or the event stream. Prints each change, or
// runs a program for it.
//
// Fed by:  `roster watch`; `roster status --watch` and `roster journal --follow`.
// Thread:  main's.
// Holds:   programs run one at a time; the next one gets only the latest answer.
// Fails:   ends if the first request fails. Later requests are retried.

#include "agent/base/net/event_reader.hpp"
#include "agent/cli/api_client.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {

struct WatchNews {
    std::string text;   // whole lines
    std::string input;  // of the program
    std::vector<std::pair<std::string, std::string>> environment;
};

struct ApiWatch {
    std::string http_addr;
    std::string path;        // "/v1/kv/color"
    std::string parameters;  // "&recurse"
    // Returns the change since the last call, or nothing. The body is empty if the agent answered 404.
    std::function<std::optional<WatchNews>(const std::string& body, std::uint64_t index)> read;
    std::vector<std::string> program;  // empty: print the text
};

// Returns the exit code when a signal arrives.
int watch_api(const Console& console, const ApiWatch& watch);

using EventText = std::variant<std::string, ApiFailure>;

struct EventWatch {
    std::string http_addr;
    std::string command;  // for messages
    // Returns the lines to print. `is_first`: of a connection, so events before it may be lost. After
    // a failure, it connects again.
    std::function<EventText(const net::StreamEvent& event, bool is_first)> read;
};

// Follows /v1/roster/events. Returns the exit code when a signal arrives.
int watch_events(const Console& console, const EventWatch& watch);

}  // namespace agent::cli
