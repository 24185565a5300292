#pragma once
// The hosts that belong to the cluster, so that a missing one can be named.
//
// Fed by:  HostKeeper, with the catalog's nodes and the records in /roster/hosts.
// Read by: HostKeeper, which writes the changes and the bulletin.
// Thread:  any; pure functions, and values.
// Holds:   a host is forgotten on request, or 72 hours after it disappeared. A sidecar is
//          forgotten when it stops, or ten minutes after it was lost. A disposable host is
//          forgotten ten minutes after either, which leaves time for a reboot.

#include "agent/base/model/ages.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

inline constexpr std::chrono::hours absent_hosts_kept{72};  // as Consul does
inline constexpr std::chrono::minutes lost_sidecars_kept{10};
inline constexpr std::size_t hosts_max = 200'000;
inline constexpr std::size_t services_named_max = 20;  // of an absent host

enum class Presence : std::uint8_t { here, lost, stopped, revoked };
constexpr std::array<std::string_view, 4> words(Presence) {
    return {"here", "lost", "stopped", "revoked"};
}

// The content of /roster/hosts/<node>.
struct HostRecord {
    std::string id = {};  // of the node: it stays when the host is renamed
    std::string address = {};
    std::string version = {};  // of its agent
    Presence state{};
    std::int64_t since_ms = 0;
    std::vector<std::string> services = {};  // if it is gone: as last seen
    bool is_server = false;
    bool is_sidecar = false;
    bool stays_up = false;  // these two: as in AbsentHost
    bool has_hook = false;
    bool is_disposable = false;

    bool operator==(const HostRecord&) const = default;
};
constexpr auto fields_of(const HostRecord*) {
    return std::tuple{
        Field{&HostRecord::id, {.znode = "id"}},
        Field{&HostRecord::address, {.znode = "address"}},
        Field{&HostRecord::version, {.znode = "version"}},
        Field{&HostRecord::state, {.znode = "state"}},
        Field{&HostRecord::since_ms, {.znode = "since"}},
        Field{&HostRecord::services, {.znode = "services"}},
        Field{&HostRecord::is_server, {.znode = "server"}},
        Field{&HostRecord::is_sidecar, {.znode = "sidecar"}, {.optional = true}},
        Field{&HostRecord::stays_up, {.znode = "staysUp"}, {.optional = true}},
        Field{&HostRecord::has_hook, {.znode = "hasHook"}, {.optional = true}},
        Field{&HostRecord::is_disposable, {.znode = "disposable"}, {.optional = true}},
    };
}
std::string encode(const HostRecord& record);
Parsed<HostRecord> decode_host(std::string_view json);

// A host whose agent has a session now, or had one when it was last seen.
struct SeenHost {
    std::string id;
    std::string address;
    std::string version;
    bool is_leaving = false;  // its agent announced that
    bool is_revoked = false;
    std::vector<std::string> services = {};
    bool is_server = false;
    bool is_sidecar = false;
    bool stays_up = false;
    bool has_hook = false;
    bool is_disposable = false;
};

using HostRecords = std::map<std::string, HostRecord, std::less<>>;  // by node
using SeenHosts = std::map<std::string, SeenHost, std::less<>>;

// Which hosts without a session are absent: a new master waits until all had time to connect.
enum class Judged : std::uint8_t { seen_leaving, all };

// Returns the records to write; empty for those to remove. `here`: hosts whose agent has a session.
// `gone`: hosts whose session this agent has seen ending.
std::map<std::string, std::optional<HostRecord>> review(const HostRecords& known,
                                                        const SeenHosts& here,
                                                        const SeenHosts& gone,
                                                        Judged judged,
                                                        Now now,
                                                        Ages& ages);

// Lists the absent hosts, the most recent first.
bulletins::HostsBulletin list_absent(const HostRecords& known, const SeenHosts& here);

}  // namespace agent::overview
