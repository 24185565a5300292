#pragma once
// [guard] of roster.toml: how long to keep instances whose hosts are lost.
//
// Fed by:  file.cpp.
// Read by: Guard.
// Thread:  any; a value.

#include <chrono>

namespace agent::config {

struct GuardConfig {
    // Instances are kept if a service loses more than this within a minute, or its last one.
    unsigned share_percent = 30;
    std::chrono::milliseconds hold_max{600'000};  // 0: none are kept
};

}  // namespace agent::config
