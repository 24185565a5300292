#pragma once
// Adds the commands of this folder to the command line.

#include "agent/cli/commands.hpp"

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

}  // namespace agent::cli::fleet
