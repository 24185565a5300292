#pragma once
// Reads the configuration, if only root and the user of this process can change its files.
//
// Fed by:  the duties of the root helper, for each request.
// Thread:  any that may wait for a disk.
// Fails:   with the first error in the files, or with the file that others can change.

#include "agent/base/config/config.hpp"
#include "agent/base/model/service.hpp"

#include <filesystem>

namespace agent::host {

Parsed<config::Config> read_trusted_config(const std::filesystem::path& config);

}  // namespace agent::host
