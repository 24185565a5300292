// The calls about a process, its host and its disk. Files are real, but fopen() and
// access(), with which agents look at /proc, /sys, /etc and /run, do not find the real machine's.
// No real process is started or signalled.

#include "tests/simulation/simulator/libc.hpp"
#include "tests/simulation/simulator/scheduler.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <string>
#include <string_view>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace simulation {
namespace {

bool is_hidden(std::string_view path) {
    constexpr std::array folders{"/proc/", "/sys/", "/etc/", "/run/"};
    return running_process() != nullptr &&
           std::ranges::any_of(folders, [&](auto folder) { return path.starts_with(folder); });
}

std::FILE* open_stream(const char* path, const char* mode) {
    if (!is_hidden(path)) return REAL(fopen64)(path, mode);
    if (std::string_view(path) != "/proc/sys/kernel/random/boot_id") return errno = ENOENT, nullptr;
    auto* const file = ::fdopen(::memfd_create("boot_id", 0), "w+");
    std::fputs(("boot-" + std::to_string(running_process()->host.boot) + "\n").c_str(), file);
    std::fseek(file, 0, SEEK_SET);
    return file;
}

int sync_disk() {
    sleep_for(draw(std::chrono::microseconds(200), std::chrono::milliseconds(3)));
    return 0;
}

struct Interface {
    ::ifaddrs entry{};
    std::string name;
    ::sockaddr_in address{};
    ::sockaddr_in mask{};

    void fill(const char* called, Ipv4 own, Ipv4 subnet_mask, unsigned flags) {
        name = called;
        address = {AF_INET, 0, {htonl(own)}, {}};
        mask = {AF_INET, 0, {htonl(subnet_mask)}, {}};
        entry.ifa_name = name.data();
        entry.ifa_flags = flags | IFF_UP | IFF_RUNNING;
        entry.ifa_addr = reinterpret_cast<::sockaddr*>(&address);
        entry.ifa_netmask = reinterpret_cast<::sockaddr*>(&mask);
    }
};
using Interfaces = std::array<Interface, 2>;

}  // namespace

// ---- the process

REPLACE(int, getpid, ()) {
    return running_process() == nullptr ? REAL(getpid)() : running_process()->id;
}

REPLACE(const char*, getenv, (const char* name)) {
    if (running_process() == nullptr) return ::secure_getenv(name);
    const auto& variables = running_process()->variables;
    const auto found = variables.find(name);
    return found == variables.end() ? nullptr : found->second.c_str();
}

// Users have no names. glibc might ask a daemon of the real machine for them.
REPLACE(void*, getpwuid, (unsigned)) { return nullptr; }
REPLACE(int, getpwuid_r, (unsigned, void*, char*, std::size_t, void** found)) {
    return *found = nullptr, 0;
}

REPLACE(void, _Exit, (int code)) {
    if (running_process() == nullptr) ::_exit(code);
    end_process(*running_process(), code);
    wait_on(nullptr);
}

REPLACE(int, sigaction, (int, const void*, struct ::sigaction* former)) {
    if (former != nullptr) *former = {};
    return 0;
}

REPLACE(int, kill, (int, int)) { return fail(ESRCH); }
REPLACE(int, fork, ()) { return fail(ENOSYS); }
REPLACE(int, posix_spawn, ()) { return ENOSYS; }
REPLACE(int, posix_spawnp, ()) { return ENOSYS; }
REPLACE(int, malloc_trim, (std::size_t)) { return 0; }  // All processes share one heap.

// ---- the host's name and addresses

REPLACE(int, gethostname, (char* name, std::size_t size)) {
    std::snprintf(name, size, "%s", running_process()->host.name.c_str());
    return 0;
}

REPLACE(int, getifaddrs, (::ifaddrs * *list)) {
    auto& [loopback, ethernet] = *new Interfaces;
    loopback.fill("lo", INADDR_LOOPBACK, IN_CLASSA_NET, IFF_LOOPBACK);
    ethernet.fill("eth0", running_process()->host.address, IN_CLASSC_NET, IFF_BROADCAST);
    loopback.entry.ifa_next = &ethernet.entry;
    *list = &loopback.entry;
    return 0;
}

REPLACE(void, freeifaddrs, (Interfaces * list)) { delete list; }

// A host knows only the names that the driver has given it. glibc frees a list entry by entry.
REPLACE(int,
        getaddrinfo,
        (const char* name, const char* port, const ::addrinfo* given, ::addrinfo** found)) {
    auto hints = given == nullptr ? ::addrinfo{} : *given;
    hints.ai_family = AF_INET;
    hints.ai_flags = (hints.ai_flags & AI_PASSIVE) | AI_NUMERICHOST | AI_NUMERICSERV;
    const bool is_local = name != nullptr && std::string_view(name) == "localhost";
    const auto* const process = running_process();
    if (name == nullptr || process == nullptr || !process->host.names.contains(name))
        return REAL(getaddrinfo)(is_local ? "127.0.0.1" : name, port, &hints, found);
    *found = nullptr;
    auto** end = found;
    for (const auto& address : process->host.names.at(name))
        if (REAL(getaddrinfo)(address.c_str(), port, &hints, end) == 0)
            while (*end != nullptr) end = &(*end)->ai_next;
    return *found == nullptr ? EAI_NONAME : 0;
}

// ---- files

REPLACE(std::FILE*, fopen, (const char* path, const char* mode)) { return open_stream(path, mode); }
REPLACE(std::FILE*, fopen64, (const char* path, const char* mode)) {
    return open_stream(path, mode);
}

REPLACE(int, access, (const char* path, int mode)) {
    return is_hidden(path) ? fail(ENOENT) : REAL(access)(path, mode);
}

REPLACE(int, flock, (int file, int operation)) {
    const int result = REAL(flock)(file, operation);
    if (result == 0 && operation != LOCK_UN) running_process()->locked_files.insert(file);
    return result;
}

REPLACE(int, fsync, (int)) { return sync_disk(); }
REPLACE(int, fdatasync, (int)) { return sync_disk(); }
REPLACE(int, sync_file_range, (int, ::off64_t, ::off64_t, unsigned)) { return 0; }

REPLACE(int, statvfs, (const char*, struct ::statvfs* disk)) {
    constexpr unsigned block_bytes = 4096;
    *disk = {};
    disk->f_bsize = disk->f_frsize = block_bytes;
    disk->f_blocks = disk_bytes / block_bytes;
    disk->f_bfree = disk->f_bavail = running_process()->host.free_bytes / block_bytes;
    return 0;
}

}  // namespace simulation
