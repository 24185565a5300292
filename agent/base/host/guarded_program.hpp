#pragma once
// Runs a program below a guard: a small process of ours that ends once the program and everything
// that it has started have ended. Below it is a second guard, which does the work: so one of them
// is left if somebody kills us together with our child.
//
// Fed by:  ChildProcess.
// Thread:  the caller's, which must outlive the guard. The guard has a single thread.
// Holds:   processes that the program leaves behind have a second to end by themselves. Then they
//          get SIGTERM, and five seconds later SIGKILL. If we or the guard are killed, or both,
//          they all get SIGKILL at once, and kill_orphans() tells the caller when they have ended.
//          We are always allowed to kill them: see program_rights.hpp.
// Fails:   like posix_spawnp, with an errno.

#include <chrono>
#include <sys/types.h>
#include <vector>

namespace agent::host {

// As posix_spawnp. The program has our standard streams, and no signal is blocked. The guard passes on
// the signals that we send to it, and returns the program's exit code, or 128 + N if signal N ended it.
// With `own_group`, the program is not in our process group, so a terminal's keys do not reach it.
int spawn_guarded(::pid_t* guard,
                  char* const* words,
                  char* const* variables,
                  bool own_group = false);

// The guards kill their programs at this time, even if we are paused then. Make the first call before
// spawn_guarded(). Guards notice a later time in any case, and an earlier one only with a signal.
void set_guard_deadline(std::chrono::steady_clock::time_point time);

// Signals to the guard. They concern the program and everything that it has started.
int signal_terminate_all();
int signal_kill_all();

// For a guard that was killed. Kills what the program has started, but none of `others`: the
// children that we had before spawn_guarded(), and other guards. Call it again while it returns true: some still run.
bool kill_orphans(const std::vector<::pid_t>& others);

}  // namespace agent::host
