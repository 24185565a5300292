#pragma once
// Installs sets with `as_root` through the root helper: the agent's side, and the helper's.
//
// Fed by:  Keeper; RootHelper, with lines that a broken agent may have sent.
// Thread:  agent; the helper's.
// Holds:   the helper takes paths and commands only from files that no other user can change, and
//          writes only into folders that no other user can change.
// Fails:   InstallReply::error.

#include "agent/base/host/root_helper.hpp"
#include "modules/fleet/files/install.hpp"

#include <filesystem>
#include <string>

namespace agent::files {

inline constexpr const char* root_duty_name = "files";

coord::Task<InstallReply> install_as_root(boost::asio::io_context& io,
                                          std::string socket,
                                          FilesConfig config,
                                          InstallRequest request);

// `config`: the agent's configuration file. `io` must outlive the result.
host::RootDuty make_root_duty(boost::asio::io_context& io, std::filesystem::path config);

}  // namespace agent::files
