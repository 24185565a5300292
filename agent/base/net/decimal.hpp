#pragma once
// Reads whole numbers as people write them: "80", " 80 ", "+80", "080". None is octal.
//
// Fed by:  flags of the command line, units' files, numbers in quotes in other files.
// Thread:  any; a pure function.

#include <cstdint>
#include <optional>
#include <string_view>

namespace agent::net {

// Returns nothing for other texts, such as "0x50", "1e3" and "80.5".
std::optional<std::int64_t> parse_decimal(std::string_view text);

}  // namespace agent::net
