#pragma once
// Finds out which signals a command may react to, and ends the process with the one that stopped it.
//
// Fed by:  the dispositions that we were started with.
// Read by: Runner and every command that waits for a signal.
// Thread:  any.

#include <vector>

namespace agent::host {

// Returns `signals` without those that we were told to ignore: nohup(1) does so with SIGHUP, and a
// shell with SIGINT and SIGQUIT of what it runs in the background.
std::vector<int> without_ignored(std::vector<int> signals);

// Records that this process got the signal. Returns the exit code that shells give it: 128 + N.
int note_signal(int signal);

// If `code` stands for a noted signal, ends the process with that signal. A shell sees the same code,
// but systemd takes an exit with 143 for a failure, and SIGTERM for a clean stop (systemd.service(5)).
void end_by_noted_signal(int code);

}  // namespace agent::host
