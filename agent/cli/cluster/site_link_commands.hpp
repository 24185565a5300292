#pragma once
// `roster sites invite`, `roster sites join` and `roster sites remove`.
//
// Fed by:  `roster sites`, to which they belong.
// Thread:  main's.

#include "agent/cli/commands.hpp"

namespace agent::cli {

void add_site_link_commands(CLI::App& sites, Choice& choice);

}  // namespace agent::cli
