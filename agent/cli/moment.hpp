#pragma once
// How commands print a time.
//
// Fed by:  commands that list what has happened.
// Thread:  any; a pure function, in the local time zone.
// Holds:   net::parse_moment() reads it back.

#include <cstdint>
#include <string>

namespace agent::cli {

// "14:05:12"; on another day "2026-12-24 14:05:12".
std::string format_moment(std::int64_t time_ms, std::int64_t now_ms);

}  // namespace agent::cli
