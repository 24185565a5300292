// Only in the preset `coverage`. A killed process loses its counts, and the tests kill most of
// their agents. So they send SIGRTMAX first: see save_counts() in tests/system/roster.py.
#define _POSIX_C_SOURCE 200809L
#include <signal.h>

void __gcov_dump(void);

static void save_counts_and_die(int number) {
    (void)number;
    __gcov_dump();  // This hangs if the signal has interrupted malloc. The test then sends SIGKILL.
    raise(SIGKILL);
}

__attribute__((constructor)) static void await_signal(void) {
    signal(SIGRTMAX, save_counts_and_die);
}
