#pragma once
// Durations for messages: "168h", where Go and the API write "168h0m0s".
//
// Fed by:  whatever prints a duration for people.
// Thread:  any; a pure function.
// Holds:   parse_duration() reads it back.

#include <chrono>
#include <string>

namespace agent::net {

std::string short_duration(std::chrono::milliseconds duration);

}  // namespace agent::net
