#pragma once
// Turns a systemd unit into a service, by a drop-in file with the section [X-Roster].
//
// Fed by:  `roster register --unit` and `roster deregister --unit`.
// Read by: systemd, and the agent through it.
// Thread:  main's.
// Holds:   both commands return once lookups on this host show the change.
// Fails:   prints the reason, and returns the exit code.

#include "agent/base/model/service.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"

#include <filesystem>
#include <string>

namespace agent::cli {

std::string unit_name(const std::string& unit);  // with ".service"
// `service.unit` is the unit, with or without ".service". Its name, id and port may be missing.
int write_drop_in(const Console& console, const ApiClient& api, ServiceDefinition service);
int remove_drop_in(const Console& console, const ApiClient& api, const std::string& unit);

// The settings with which the unit's other files stop it. `files`: the output of `systemctl cat`;
// `own`: our file, if it is among them.
std::string stop_commands(const std::string& files, const std::filesystem::path& own);

}  // namespace agent::cli
