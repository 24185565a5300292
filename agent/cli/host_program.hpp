#pragma once
// Runs a program such as systemctl, and waits for its end.
//
// Fed by:  `roster resolver` and `roster register --unit`.
// Thread:  main's, which waits.

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace agent::cli {

using Command = std::vector<std::string>;  // the program first

struct CommandEnd {
    std::string error;   // empty if it succeeded
    std::string output;  // its end, up to `output_bytes_max`
};

// After `patience`, the program is killed, and has failed.
CommandEnd run_to_end(const Command& command,
                      std::optional<std::chrono::milliseconds> patience = std::nullopt,
                      std::size_t output_bytes_max = 65536);
std::string line_of(const Command& command);

}  // namespace agent::cli
