#pragma once
// Reads the files that `roster files push` and `diff` name.
//
// Thread:  main's.
// Holds:   reads only regular files and folders, also through links, and no more than a version
//          may have. In a folder, it leaves out .git and what Roster keeps beside its real paths.
// Fails:   an error message with the file and the cause.

#include "modules/fleet/files/version.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace agent::cli::fleet {

struct LocalVersion {
    files::Files files;
    std::vector<std::string> links;  // a sentence for each link that was followed
};

// A relative path is the file's name in the set. Of an absolute one, only the last part is. Each
// folder gets an entry too. `base`: the folder that relative paths start from.
Parsed<LocalVersion> read_local_files(const std::filesystem::path& base,
                                      const std::vector<std::string>& paths);

}  // namespace agent::cli::fleet
