#pragma once
// The one reader of durations: "1m30s" and "1.5h" as in Go and Consul, "2d" and "1h 5min" as in systemd.
//
// Fed by:  configuration, HTTP bodies, the command line; messages with a duration.
// Thread:  any; pure functions.

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace agent::net {

inline constexpr std::chrono::milliseconds duration_max = std::chrono::hours(10 * 365 * 24);

// Accepts 0 to duration_max. Returns nothing for any other text.
std::optional<std::chrono::milliseconds> parse_duration(std::string_view text);
// Writes it as Go does.
std::string format_duration(std::chrono::milliseconds duration);
// Rewrites a duration that Go cannot read, and returns any other text as it is. Use it for a text that
// is stored or passed on: Consul's clients and release 0.3.0 know only Go's units.
std::string spell_for_go(std::string_view text);

}  // namespace agent::net
