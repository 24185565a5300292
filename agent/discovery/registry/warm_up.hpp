#pragma once
// Decides how far an instance of this host has warmed up.
//
// Fed by:  Registrations, with each change of a service that has `warm_up`, and when a step is due.
// Thread:  any; a pure function.
// Holds:   the time begins when a new or restarted instance can get clients. Its end is stored with
//          the id of the boot, so it outlasts the agent, but not the host. The weight rises in few
//          steps, because each is a write to the core and a reload of nginx.

#include "agent/base/host/boot_time.hpp"
#include "agent/base/model/service.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace agent::registry {

struct WarmUpStep {
    std::uint16_t percent = 0;  // of the instance's weight
    host::BootTime until = {};

    bool operator==(const WarmUpStep&) const = default;
};

struct WarmUp {
    std::string warm_at = {};             // as in LocalService
    std::optional<WarmUpStep> step = {};  // nothing: it is warm, or has not begun
};

// `sees_port`: the agent watches the instance's port. Without that, only its checks show a restart.
WarmUp review_warm_up(const std::string& warm_at,
                      const InstanceRecord& instance,
                      const NodeRecord& node,
                      bool sees_port,
                      const host::BootStamp& now);

}  // namespace agent::registry
