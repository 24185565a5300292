#pragma once
// Adds the commands of this folder to the command line.

#include "agent/cli/commands.hpp"

#include <string>

namespace agent::cli::fleet {

void add_barrier_command(CLI::App& app, Choice& choice);
void add_elect_command(CLI::App& app, Choice& choice);
void add_files_command(CLI::App& app, Choice& choice);
void add_id_command(CLI::App& app, Choice& choice);
void add_jobs_command(CLI::App& app, Choice& choice);
void add_lock_command(CLI::App& app, Choice& choice);
void add_locks_command(CLI::App& app, Choice& choice);
void add_queue_command(CLI::App& app, Choice& choice);
void add_share_command(CLI::App& app, Choice& choice);

// Adds the required positional NAME, which must be usable as the name of a znode.
void add_znode_name(CLI::App& command, const std::string& description, std::string& name);

}  // namespace agent::cli::fleet
