#pragma once
// The one reader of times, as people type them and as logs print them.
//
// Fed by:  the command line, and parameters and bodies of HTTP requests.
// Thread:  any. A time without a zone is in this host's zone.
// Source:  RFC 3339 §5.6, systemd.time(7).

#include <cstdint>
#include <optional>
#include <string_view>

namespace agent::net {

// Where a time lies that does not say so itself: "10m", "14:05", "Dec 24 14:05:12".
enum class Tense { past, future };

// Returns milliseconds since 1970, or nothing if the text is not a time.
std::optional<std::int64_t> parse_moment(std::string_view text, std::int64_t now_ms, Tense tense);
// The same, but only for times with a year: "2026-12-24", "2026-12-24T14:05:12.5+01:00".
std::optional<std::int64_t> parse_date(std::string_view text);
// As parse_moment(), for a value of a query string, where an unescaped plus has become a space.
std::optional<std::int64_t>
parse_query_moment(std::string_view text, std::int64_t now_ms, Tense tense);

// For messages.
inline constexpr std::string_view moment_examples =
    "10m, 2d, 14:05, 2026-12-24 or 2026-12-24T14:05:00Z";

}  // namespace agent::net
