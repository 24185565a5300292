#pragma once
// Asks the person at the terminal before a command does something risky.
//
// Fed by:  the commands that may end writes to the core, or break a lock.
// Thread:  main's.
// Holds:   only "y" and "yes" agree; the end of the input does not.

#include "agent/cli/console.hpp"

#include <string_view>

namespace agent::cli {

// Whether a person can see a question and answer it. Scripts and units cannot.
bool can_ask(const Console& console);

// Prints "QUESTION [y/N] ", and reads the answer from standard input.
bool agrees(const Console& console, std::string_view question);

}  // namespace agent::cli
