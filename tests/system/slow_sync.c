// Preloaded into a program, this makes each of its syncs last as many milliseconds as the int64_t in the file $SYNC_FILE says.
// The file may change during a sync.

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* delay_ms;

__attribute__((constructor)) static void begin(void) {
    const char* const path = getenv("SYNC_FILE");
    if (path == NULL) abort();
    const int file = open(path, O_RDONLY);
    delay_ms = mmap(NULL, sizeof *delay_ms, PROT_READ, MAP_SHARED, file, 0);
    close(file);
}

static int64_t now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (now.tv_sec * 1000) + (now.tv_nsec / 1000000);
}

// The real sync and the delays of a busy machine are part of the time, and do not add to it.
static int sync_slowly(long call, int file) {
    const int64_t begun = now_ms();
    const int result = (int)syscall(call, file);
    while (now_ms() - begun < *delay_ms) usleep(5000);
    return result;
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
int fsync(int file) { return sync_slowly(SYS_fsync, file); }
int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }
// NOLINTEND(readability-inconsistent-declaration-parameter-name): see above
