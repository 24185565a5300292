#pragma once
// Reads the configuration, if only root and the user of this process can change its files.
//
// Fed by:  the duties of the root helper, for each request.
// Thread:  any that may wait for a disk.
// Fails:   with the first error in the files, or with the file that others can change.

#include "agent/base/config/config.hpp"
#include "agent/base/model/service.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace agent::host {

Parsed<config::Config> read_trusted_config(const std::filesystem::path& config);
// Returns what it declares, and each such file in its services.d. An empty `doubt` gets the first
// reason for which a file does not count.
std::vector<config::ServicesFile> read_trusted_services(const config::Config& config,
                                                        std::string& doubt);

}  // namespace agent::host
