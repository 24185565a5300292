#include "agent/base/host/sandbox.hpp"

#include <sys/mman.h>
#include <unistd.h>

namespace agent::host {

Sandbox find_sandbox() {
    constexpr std::size_t page = 4096;
    void* const code = ::mmap(
        nullptr, page, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    const bool is_denied = code == MAP_FAILED;
    if (!is_denied) ::munmap(code, page);
    return {.protect_proc = ::access("/proc/1/stat", R_OK) != 0,
            .memory_deny_write_execute = is_denied};
}

}  // namespace agent::host
