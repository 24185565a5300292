#pragma once
// [repair] of roster.toml, and `repair` in services and checks.

#include <chrono>
#include <string>

namespace agent::config {

// `repair` in a [[service]] or [[check]]. It is no field of theirs, so no request can set it.
struct RepairRule {
    std::string service;  // its id; empty: a check of the host
    std::string check;    // its id; empty: every check of the service
    std::string action;   // "restart", or the name of a [[command]]

    bool operator==(const RepairRule&) const = default;
};

// [repair]: the budgets of what `repair` in a service or check allows.
struct RepairConfig {
    bool observe = false;       // only say what would be done
    unsigned attempts_max = 3;  // for one instance, within `window`
    std::chrono::milliseconds window{600'000};
    std::chrono::milliseconds pause{10'000};         // after the first attempt; doubles with each
    std::chrono::milliseconds cool_down{1'800'000};  // after the last attempt
    unsigned share_percent = 10;                     // of all hosts may repair at the same time

    bool operator==(const RepairConfig&) const = default;
};

}  // namespace agent::config
