#pragma once
// The newest changes of a long list of drains, one line of JSON each: {"web-1":{"reason":"disk"}}, or
// null if the drain has ended. Adding a line costs far less than writing the whole list again.
//
// Fed by:  Drains, which keeps them in a znode below the list; Registrations, in its file.
// Thread:  any; pure functions.
// Holds:   they are newer than the list. Whoever writes the list next includes and removes them.

#include "agent/discovery/registry/drained.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

// One line, without its end.
std::string encode_recent(const std::string& service_id, const std::optional<TimedDrain>& drain);

// Applies the lines in order. Returns what is wrong with the first malformed one, which is skipped,
// like all others of its kind. `changed` gets the services of the lines.
std::string apply_recent(std::string_view lines, Drained& to, std::vector<std::string>& changed);

// The znode with the newest changes of the list in the znode `list_path`.
std::string recent_path(std::string_view list_path);

// A list that is shorter is written at once: agents of earlier releases see only the list.
inline constexpr std::size_t long_list_bytes = 4U << 10U;
inline constexpr std::size_t recent_bytes_max = 16U << 10U;  // then the list is written

}  // namespace agent::registry
