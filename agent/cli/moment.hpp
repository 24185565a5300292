#pragma once
// Moments as people write them, and how commands print them.
//
// Fed by:  `roster journal --since`, `roster services --at`.
// Thread:  any; pure functions, in the local time zone.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::cli {

// Reads a duration, also one in days: "90m", "7d".
std::optional<std::chrono::milliseconds> parse_span(std::string_view text);

// Reads "10m" and "2d" (ago), "14:05" (the last one), "2026-12-24" or "2026-12-24 14:05". Returns milliseconds
// since 1970, or nothing for any other text.
std::optional<std::int64_t> parse_moment(std::string_view text, std::int64_t now_ms);
// The times that parse_moment() reads, for messages.
inline constexpr std::string_view moments =
    "10m or 2d (ago), 14:05, 2026-12-24 or \"2026-12-24 14:05\"";

// "14:05:12"; on another day "2026-12-24 14:05:12".
std::string format_moment(std::int64_t time_ms, std::int64_t now_ms);

}  // namespace agent::cli
