#pragma once
// Finds the child processes of a process, and signals all descendants of this one.
//
// Fed by:  the guard of a program, which ends everything that the program has started; workers.
// Thread:  any.

#include <sys/types.h>
#include <vector>

namespace agent::host {

// Returns the direct children; none if the process has ended or is hidden from us (proc(5),
// hidepid).
std::vector<::pid_t> children_of(::pid_t process);

// Signals everything that we have started, directly or not, and returns the number of processes.
// Leaves out the children in `others` and their descendants. After the first call, a process whose
// parent ends becomes our child, so that the next call finds it.
int signal_descendants(int signal, const std::vector<::pid_t>& others = {});

}  // namespace agent::host
