#pragma once
// Compares the files of two versions, with diff(1).
//
// Fed by:  `roster files diff`.
// Thread:  main's.
// Fails:   an error message if diff(1) cannot run.

#include "modules/fleet/files/version.hpp"

#include <string>

namespace agent::cli::fleet {

struct NamedFiles {
    std::string name;  // stands before the files' names in the output: "v7"
    files::Files files;
};

// Returns a unified diff; empty if the files are the same.
Parsed<std::string> diff_versions(const NamedFiles& from, const NamedFiles& to);

}  // namespace agent::cli::fleet
