#pragma once
// The format of an id: a text with one %d, as in printf(1).
//
// Fed by:  id_command.
// Thread:  any; pure functions.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace agent::cli::fleet {

struct IdFormat {
    std::string before;
    std::string after;
    std::size_t digits = 0;  // at least; filled up with `fill`
    char fill = ' ';
};

// Returns nullopt if there is not exactly one %d, "%5d" or "%05d". "%%" is a percent sign.
std::optional<IdFormat> parse_id_format(std::string_view text);
std::string format_id(const IdFormat& format, std::int64_t id);

}  // namespace agent::cli::fleet
