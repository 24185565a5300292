// Preloaded into a program, this makes its wall clock wrong by $CLOCK_AHEAD seconds, or by the time_t in the file $CLOCK_FILE,
// which may change. Its timers stay right, which libfaketime does not manage: it also shifts those of timerfd_create(2).

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static time_t fixed;
static const volatile time_t* ahead = &fixed;

__attribute__((constructor)) static void begin(void) {
    const char* const path = getenv("CLOCK_FILE");
    if (!path) {
        fixed = atol(getenv("CLOCK_AHEAD"));
        return;
    }
    const int file = open(path, O_RDONLY);
    ahead = mmap(NULL, sizeof fixed, PROT_READ, MAP_SHARED, file, 0);
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec* now) {
    const int failed = (int)syscall(SYS_clock_gettime, clock, now);
    if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += *ahead;
    return failed;
}

int gettimeofday(struct timeval* now, void* zone) {
    struct timespec precise;
    (void)zone;
    clock_gettime(CLOCK_REALTIME, &precise);
    now->tv_sec = precise.tv_sec;
    now->tv_usec = precise.tv_nsec / 1000;
    return 0;
}

time_t time(time_t* out) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out) *out = now.tv_sec;
    return now.tv_sec;
}
