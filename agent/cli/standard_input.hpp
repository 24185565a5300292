#pragma once
// Reads what a command gets on standard input.
//
// Thread:  main's.
// Holds:   it stops at the limit, even if the input has no end.
// Fails:   if the input is too large or cannot be read, so that no part is taken for the whole.

#include "agent/cli/api_client.hpp"

#include <cstddef>
#include <string>
#include <variant>

namespace agent::cli {

// The agent accepts no larger value of a key, and no larger entry of a queue.
inline constexpr std::size_t input_value_bytes_max = std::size_t{512} << 10U;

using Input = std::variant<std::string, ApiFailure>;

Input read_input(std::size_t bytes_max);

// Returns the next line, without its LF or CRLF.
Input read_input_line(std::size_t bytes_max);

// Waits until it is known. An error counts as more input, so that the next read reports it.
bool has_more_input();

}  // namespace agent::cli
