#pragma once
// [alerts] of roster.toml: the program that gets each problem.

#include <chrono>
#include <string>
#include <vector>

namespace agent::config {

struct AlertsConfig {
    std::vector<std::string> command;  // the program first; empty: none
    std::chrono::milliseconds timeout{10'000};
    std::chrono::milliseconds after{30'000};  // a problem must last, unless a service is down
};

}  // namespace agent::config
