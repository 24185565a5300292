// Preloaded into a program, this makes each of its syncs last as many milliseconds as the int64_t in the file $SYNC_FILE says.
// The file may change during a sync.

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static const volatile int64_t* delay_ms;

__attribute__((constructor)) static void begin(void) {
    const char* const path = getenv("SYNC_FILE");
    if (path == NULL) abort();
    const int file = open(path, O_RDONLY);
    delay_ms = mmap(NULL, sizeof *delay_ms, PROT_READ, MAP_SHARED, file, 0);
    close(file);
}

static int sync_slowly(long call, int file) {
    for (int64_t waited = 0; waited < *delay_ms; waited += 50) usleep(50000);
    return (int)syscall(call, file);
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
int fsync(int file) { return sync_slowly(SYS_fsync, file); }
int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }
// NOLINTEND(readability-inconsistent-declaration-parameter-name): see above
