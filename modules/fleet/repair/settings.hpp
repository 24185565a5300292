#pragma once
// [repair] of roster.toml: the budgets of what `repair` in a service or check allows.
//
// Thread:  any; values and pure functions.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/module_sections.hpp"
#include "agent/base/config/settings/repair.hpp"

#include <chrono>

namespace agent::repair {

struct RepairConfig {
    bool observe = false;       // only say what would be done
    unsigned attempts_max = 3;  // for one instance, within `window`
    std::chrono::milliseconds window{600'000};
    std::chrono::milliseconds pause{10'000};         // after the first attempt; doubles with each
    std::chrono::milliseconds cool_down{1'800'000};  // after the last attempt
    unsigned share_percent = 10;                     // of all hosts may repair at the same time

    bool operator==(const RepairConfig&) const = default;
};

// Call it after the commands are read.
void read_settings(config::TableReader& top, config::Config& config);

}  // namespace agent::repair
