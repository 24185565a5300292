#pragma once
// Copies a file or a folder durably, with its owners and modes.
//
// Fed by:  StagingFolder.
// Thread:  any that may wait for a disk.
// Holds:   follows no link, because other users may own parts of the folder. Links are copied as
//          links; devices, pipes and sockets are left out.
// Fails:   throws std::system_error, which names the copy. A part of the copy may remain.

#include <filesystem>

namespace agent::files {

// `to` must not exist.
void copy_tree(const std::filesystem::path& from, const std::filesystem::path& to);

}  // namespace agent::files
