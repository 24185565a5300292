#pragma once
// Turns a systemd unit into a service, by a drop-in file with the section [X-Roster].
//
// Fed by:  `roster register --unit` and `roster deregister --unit`; `roster drain --stopping`.
// Read by: systemd, and the agent through it.
// Thread:  main's.
// Holds:   both commands return once lookups on this host show the change. systemd can put
//          a command before a unit's own ExecStop= only if the drop-in repeats those. The drain
//          renews that copy before it runs.
// Fails:   prints the reason, and returns the exit code.

#include "agent/base/model/service.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

// Returns the name that systemd uses for the unit, and then its aliases, all with ".service".
std::vector<std::string> find_unit_names(const std::string& unit);
// `service.unit` is the unit, with or without ".service". Its name, id and port may be missing.
int write_drop_in(const Console& console, const ApiClient& api, ServiceDefinition service);
int remove_drop_in(const Console& console, const ApiClient& api, const std::string& unit);

// Call it in the unit's first ExecStop=. The commands that follow are then those that the unit has
// now. A failure is a warning. `end`: when the time for that ExecStop= is over.
void renew_stop_commands(const Console& console,
                         const std::string& unit,
                         std::optional<std::chrono::steady_clock::time_point> end);

// The ExecStop= lines that are in force before systemd reads the drop-in with the name `before`.
// `files`: the output of `systemctl cat`.
std::string stop_commands(const std::string& files, std::string_view before);

}  // namespace agent::cli
