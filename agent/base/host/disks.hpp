#pragma once
// The space of this host's disks, and its load and memory.
//
// Fed by:  /proc, the agent's control group, and the file systems.
// Read by: HostWatch.
// Thread:  any. A network file system can block list(). A mutex guards what is known of the mounts.
// Fails:   a figure that cannot be read stays 0, and a disk that cannot be read is left out.

#include "agent/base/host/interface.hpp"
#include "agent/base/model/field.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace agent::host {

struct Disk {
    std::string path = {};
    std::uint64_t bytes = 0;
    std::uint64_t free_bytes = 0;  // for users other than root
    std::uint64_t files = 0;       // 0: this file system has no limit
    std::uint64_t free_files = 0;
    bool is_read_only = false;

    bool operator==(const Disk&) const = default;
};

constexpr auto fields_of(const Disk*) {
    return std::tuple{
        Field{&Disk::path, {.consul = "Path", .znode = "path"}},
        Field{&Disk::bytes, {.consul = "Bytes", .znode = "bytes"}},
        Field{&Disk::free_bytes, {.consul = "FreeBytes", .znode = "freeBytes"}},
        Field{&Disk::files, {.consul = "Files", .znode = "files"}},
        Field{&Disk::free_files, {.consul = "FreeFiles", .znode = "freeFiles"}},
        Field{&Disk::is_read_only, {.consul = "ReadOnly", .znode = "readOnly"}},
    };
}

// A full disk breaks programs now; one that fills breaks them soon. Services keep no data in /boot
// and /media, so these have at least a little room.
enum class Room : std::uint8_t { enough, little, none };
Room room_on(const Disk& disk);

struct Memory {
    std::uint64_t bytes = 0;
    std::uint64_t free_bytes = 0;

    bool operator==(const Memory&) const = default;
};

struct Load {
    std::int64_t uptime_s = 0;
    std::uint32_t processors = 0;
    std::uint32_t percent = 0;  // of one processor, on average over a minute
    Memory memory = {};
};

inline constexpr std::size_t disks_max = 16;

class Disks : public Interface {
public:
    // Returns the disk of `data_dir`, and then the other local ones, each of them once. If there are
    // too many, those that lack room stay.
    virtual std::vector<Disk> list(const std::filesystem::path& data_dir) = 0;
    [[nodiscard]] virtual Load read_load() const = 0;
};

Disks& linux_disks();

// ---- parts of the Linux side

// Reads a file; empty if it does not exist.
using ReadFile = std::function<std::string(const std::string& path)>;

// The host's memory, or what the control groups above this process leave of it.
Memory find_memory(const ReadFile& read);

std::optional<Disk> read_disk(const std::string& path);

struct Mount {
    std::string folder;
    bool has_turned_read_only = false;

    bool operator==(const Mount&) const = default;
};

// Tells a file system that has turned read-only from one that is so on purpose.
class Mounts {
public:
    // Returns the local file systems that are meant to be written, the shortest names first. That
    // is so if /etc/fstab says it, or else if an earlier call has seen them writable.
    std::vector<Mount> find(const std::string& mountinfo, const std::string& fstab);

private:
    std::set<std::string> for_writing_;  // by mount id, device and folder
};

}  // namespace agent::host
