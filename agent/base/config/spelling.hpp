#pragma once
// Suggests the known word that a misspelt one probably stands for.
//
// Fed by:  config (unknown keys), cli/command_line (unknown commands).
// Thread:  any; pure functions.
// Holds:   case is ignored. A missing letter is one mistake, and so are two swapped neighbours.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

// Counts the insertions, removals, replacements and swaps of neighbours between two words.
std::size_t edit_distance(std::string_view a, std::string_view b);

// Returns the nearest known word; empty if none is near enough.
std::string_view nearest(std::string_view word, const std::vector<std::string_view>& known);

std::string enumerate(const std::vector<std::string_view>& words);  // "a, b and c"

// `: did you mean "listen"?`, or `: known are a, b and c`.
std::string suggestion(std::string_view word, const std::vector<std::string_view>& known);

}  // namespace agent::config
