#pragma once
// Says in words why an instance is in an answer or not.
//
// Fed by:  select().
// Read by: `roster services NAME`, `roster status`, the journal and the page.
// Thread:  any; pure functions.

#include "agent/discovery/verdict/selection.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace agent::verdict {

inline constexpr std::string_view host_is_silent = "its host has stopped answering";

// Returns the choice that describes the instance's own state, whatever the others of its service do.
Choice by_state(const catalog::InstanceView& instance);

// Explains why the instance is not in every answer; empty if it is.
std::string explain(const Choice& choice);
// When its drain ends, in milliseconds since 1970; 0: unknown.
std::int64_t end_of(const Choice& choice);
// Returns the first line of the output, shortened.
std::string_view quote_output(const Check& check);
// "check tcp:8080: connection refused"
std::string describe(const Check& check);

}  // namespace agent::verdict
