#pragma once
// Finds out how long systemd lets a command in ExecStop= run, before it kills the unit.
//
// Fed by:  `roster drain`; the environment that systemd gives such commands, and systemctl.
// Thread:  main's, which waits.
// Source:  systemd.service(5) TimeoutStopSec=, systemd.exec(5) $SERVICE_RESULT, systemd.time(7).

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace agent::cli {

// The time for waiting; nullopt if this process is not in an ExecStop=, or if its unit has no limit.
std::optional<std::chrono::milliseconds> find_stop_limit();
// The part of a unit's TimeoutStopSec= that can be spent waiting.
std::chrono::milliseconds without_margin(std::chrono::milliseconds timeout);

struct OwnUnit {
    std::string name;         // empty: the group does not belong to a service
    bool is_of_user = false;  // the user's own manager runs it
};

OwnUnit unit_of_group(std::string_view control_group);

}  // namespace agent::cli
