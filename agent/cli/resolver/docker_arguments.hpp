#pragma once
// Finds the arguments of Docker's next start, and those that conflict with daemon.json.
//
// Fed by:  container_setup and kept_names.
// Thread:  main's, which waits for systemctl.
// Source:  systemd.service(5), "Command lines"; systemd.exec(5), where files override Environment=.

#include "coord/base/fallible.hpp"

#include <string>
#include <vector>

namespace agent::cli {

// Returns the words of ExecStart, with the variables replaced. `shown` is the output of
// `systemctl show`. Reads the unit's environment files.
std::vector<std::string> parse_unit_arguments(const std::string& shown);

// Returns the arguments of the running dockerd, and then those of its next start.
std::vector<std::string> find_docker_arguments();

// Fails if Docker would not start with `server` in daemon.json, or would not read that file.
coord::Fallible check_docker_arguments(const std::vector<std::string>& arguments,
                                       const std::string& server);

}  // namespace agent::cli
