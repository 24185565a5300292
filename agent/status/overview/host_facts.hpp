#pragma once
// A host's answer about itself: load, memory, disks, clock, version.
//
// Fed by:  host::Disks.
// Read by: `roster members NODE`; Conditions; Witness, which reports a full disk.
// Thread:  any. read_host() takes microseconds, but a network file system can block it.
// Holds:   these figures change all the time, so they are never written into the tree.

#include "agent/base/host/disks.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/status/overview/clients.hpp"
#include "coord/base/parsed.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

// How many seconds ago a host was last asked for a service: see catalog::LookupTimes.
struct LastLookups {
    std::optional<std::uint32_t> by_dns = {};
    std::optional<std::uint32_t> by_http = {};
    std::uint32_t known_for = 0;  // It has forgotten earlier ones.

    bool operator==(const LastLookups&) const = default;
};

struct HostFacts {
    std::string node = {};
    std::string version = {};  // of the agent
    std::int64_t uptime_s = 0;
    std::uint32_t processors = 0;
    std::uint32_t load_percent = 0;  // of one processor, on average over a minute
    std::uint64_t memory_bytes = 0;  // the lowest limit of the agent's control groups counts
    std::uint64_t free_memory_bytes = 0;
    std::vector<host::Disk> disks = {};
    std::int64_t clock_ahead_ms = 0;          // of the core's clock
    std::int64_t clock_behind_ms = 0;         // one of the two is 0
    std::optional<Clients> clients = {};      // of the instances that a question has named
    std::optional<LastLookups> lookups = {};  // of the service that it has named

    bool operator==(const HostFacts&) const = default;
};

constexpr auto fields_of(const LastLookups*) {
    return std::tuple{
        Field{&LastLookups::by_dns, {.znode = "dns"}},
        Field{&LastLookups::by_http, {.znode = "http"}},
        Field{&LastLookups::known_for, {.znode = "knownFor"}},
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
        Field{&F::lookups, {.znode = "lookups"}},
    };
}

inline constexpr std::size_t facts_bytes_max = 64U << 10U;  // as JSON

std::string encode(const HostFacts& facts);
Parsed<HostFacts> decode_facts(std::string_view json);

// Why nothing more can be written: "the disk of /var/lib/roster is full"; empty if it can.
std::string describe_full(const std::vector<host::Disk>& disks);

// Everything but the node's name, the version and the clock.
HostFacts read_host(host::Disks& disks, const std::filesystem::path& data_dir);

}  // namespace agent::overview
