#pragma once
// `roster import consul PATH`: reads a Consul agent's configuration, and prints or writes ours.
//
// Fed by:  the command, with a file or a folder; this host's addresses.
// Thread:  main's.
// Holds:   the files go to standard output, the remarks to standard error. No file is overwritten.
// Fails:   exit_failed if a file cannot be read or written. Also if something was not converted, or
//          would keep the agent from starting; then the files are made all the same.

#include "agent/cli/commands.hpp"

#include <filesystem>

namespace agent::cli::consul_move {

// `into` is the folder for the files; empty: they are printed.
int import_consul_files(const Choice& choice,
                        const std::filesystem::path& source,
                        const std::filesystem::path& into);

}  // namespace agent::cli::consul_move
