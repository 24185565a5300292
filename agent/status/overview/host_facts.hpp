#pragma once
// A host's answer about itself: load, memory, disks, clock, version.
//
// Fed by:  /proc, the agent's control group, and the file systems.
// Read by: `roster members NODE`; Conditions; Witness, which reports a full disk.
// Thread:  any. read_host() takes microseconds, but a network file system can block it.
// Holds:   these figures change all the time, so they are never written into the tree.
// Fails:   what cannot be read stays 0, and a disk that cannot be read is left out.

#include "agent/base/model/fields.hpp"
#include "agent/status/overview/clients.hpp"
#include "coord/base/parsed.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

struct Disk {
    std::string path = {};
    std::uint64_t bytes = 0;
    std::uint64_t free_bytes = 0;  // for users other than root
    std::uint64_t files = 0;       // 0: this file system has no limit
    std::uint64_t free_files = 0;
    bool is_read_only = false;

    bool operator==(const Disk&) const = default;
};

struct HostFacts {
    std::string node = {};
    std::string version = {};  // of the agent
    std::int64_t uptime_s = 0;
    std::uint32_t processors = 0;
    std::uint32_t load_percent = 0;  // of one processor, on average over a minute
    std::uint64_t memory_bytes = 0;  // the lowest limit of the agent's control groups counts
    std::uint64_t free_memory_bytes = 0;
    std::vector<Disk> disks = {};
    std::int64_t clock_ahead_ms = 0;      // of the core's clock
    std::int64_t clock_behind_ms = 0;     // one of the two is 0
    std::optional<Clients> clients = {};  // of the instances that a question has named

    bool operator==(const HostFacts&) const = default;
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
constexpr auto fields_of(const HostFacts*) {
    using F = HostFacts;
    return std::tuple{
        Field{&F::node, {.consul = "Node", .znode = "node"}},
        Field{&F::version, {.consul = "Version", .znode = "version"}},
        Field{&F::uptime_s, {.consul = "UptimeSeconds", .znode = "uptime"}},
        Field{&F::processors, {.consul = "Processors", .znode = "processors"}},
        Field{&F::load_percent, {.consul = "LoadPercent", .znode = "load"}},
        Field{&F::memory_bytes, {.consul = "MemoryBytes", .znode = "memory"}},
        Field{&F::free_memory_bytes, {.consul = "FreeMemoryBytes", .znode = "freeMemory"}},
        Field{&F::disks, {.consul = "Disks", .znode = "disks"}},
        Field{&F::clock_ahead_ms, {.consul = "ClockAheadMs", .znode = "clockAhead"}},
        Field{&F::clock_behind_ms, {.consul = "ClockBehindMs", .znode = "clockBehind"}},
        Field{&F::clients, {.znode = "clients"}},
    };
}

inline constexpr std::size_t facts_bytes_max = 64U << 10U;  // as JSON

std::string encode(const HostFacts& facts);
Parsed<HostFacts> decode_facts(std::string_view json);

// A full disk breaks programs now; one that fills breaks them soon. Services keep no data in /boot
// and /media, so these have at least a little room.
enum class Room : std::uint8_t { enough, little, none };
Room room_on(const Disk& disk);
// Why nothing more can be written: "the disk of /var/lib/roster is full"; empty if it can.
std::string describe_full(const std::vector<Disk>& disks);

// Reads a file; empty if it does not exist.
using ReadFile = std::function<std::string(const std::string& path)>;

struct Memory {
    std::uint64_t bytes = 0;
    std::uint64_t free_bytes = 0;

    bool operator==(const Memory&) const = default;
};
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

inline constexpr std::size_t disks_max = 16;
// The disks of `data_dir` and of `mounts`, each of them once. If there are too many, those that lack
// room stay.
std::vector<Disk> read_disks(const std::filesystem::path& data_dir,
                             const std::vector<Mount>& mounts);
// Everything but the node's name, the version and the clock.
HostFacts read_host(const std::filesystem::path& data_dir, Mounts& mounts);

}  // namespace agent::overview
