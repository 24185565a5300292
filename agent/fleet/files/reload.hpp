#pragma once
// Runs the reload command of a set, and proves its effect where that is possible.
//
// Fed by:  install().
// Thread:  the one that runs `io`.
// Holds:   `systemctl reload nginx` only sends a signal, and succeeds even if nginx rejects its files,
//          for example because a port is in use. For such programs, a new process in the unit's
//          control group is the proof.
// Fails:   an error message.
// Source:  cgroups(7); "Controlling nginx" in its documentation.

#include "agent/base/config/settings/files.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <string>
#include <vector>

namespace agent::files {

// Returns the service that the command reloads with systemctl at its end, if its program always starts new
// workers for that: "nginx.service". Empty otherwise.
std::string find_reloaded_unit(const std::vector<std::string>& command);

coord::Task<std::string> reload(boost::asio::io_context& io,
                                config::FilesConfig config,
                                std::filesystem::path control_groups = "/sys/fs/cgroup");

}  // namespace agent::files
