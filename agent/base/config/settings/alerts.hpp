#pragma once
// [alerts] of roster.toml: the program that gets each finding.

#include <chrono>
#include <string>
#include <vector>

namespace agent::config {

struct AlertsConfig {
    std::vector<std::string> command;  // the program first; empty: none
    std::chrono::milliseconds timeout{10'000};
};

}  // namespace agent::config
