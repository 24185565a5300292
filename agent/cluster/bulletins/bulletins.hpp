#pragma once
// The master's reports to all agents: the core's servers, absent hosts, the problems of instances,
// and the open alerts.
//
// Fed by:  BulletinStore, from /roster/findings/<part>.
// Read by: Picture, on every agent.
// Thread:  any; these are values.
// Holds:   `fence` is the number of the master that wrote the bulletin. An older master never
//          overwrites it.
// Fails:   decoding returns an error message for a malformed or oversized bulletin.

#include "agent/base/model/fields.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::bulletins {

enum class ServerRole : std::uint8_t { voter, standby };
constexpr std::array<std::string_view, 2> words(ServerRole) { return {"voter", "stand-by"}; }

struct CoreServer {
    std::string node = {};
    std::string address = {};  // where the other servers reach it
    ServerRole role{};
    bool leads = false;
    bool is_connected = false;  // to the leader
    bool is_late = false;       // it lacks many entries of the log
    std::int64_t since_ms = 0;  // when it was connected or lost
    bool is_stuck = false;      // it is connected, but takes no entries
    bool is_full = false;       // its disk is below the reserve for the core

    bool operator==(const CoreServer&) const = default;
};

inline constexpr std::string_view stuck_cause =
    "its server of the core is connected, but stores nothing: check its disk";

// The core as its leader sees it.
struct CoreBulletin {
    std::int64_t fence = 0;
    std::string by = {};  // the master's node
    std::vector<CoreServer> servers = {};

    bool operator==(const CoreBulletin&) const = default;
};

enum class Absence : std::uint8_t { lost, stopped, revoked, unknown };
constexpr std::array<std::string_view, 4> words(Absence) {
    return {"lost", "stopped", "revoked", "unknown"};
}

// A host that belongs to the cluster, but whose agent has no session.
struct AbsentHost {
    std::string node = {};
    std::string address = {};
    Absence why{};
    std::int64_t since_ms = 0;
    std::vector<std::string> services = {};  // as last seen
    std::string version = {};                // of its agent
    bool was_server = false;
    bool stays_up = false;  // its agent was stopped, but the host was neither shut down nor drained
    bool has_hook = false;  // it had virtual addresses, which go on working without the agent
    bool is_terminated = false;  // it was disposable, and was not lost together with many others

    bool operator==(const AbsentHost&) const = default;
};

// An agent that registers nothing, because another one has or had its node's name.
struct Namesake {
    std::string node = {};
    std::string address = {};  // its own
    bool is_clone = false;     // it has the other one's node id, too
    std::int64_t since_ms = 0;

    bool operator==(const Namesake&) const = default;
};

inline constexpr std::string_view namesakes_root = "/roster/namesakes";
inline constexpr std::size_t namesakes_max = 16;  // in a bulletin

struct HostsBulletin {
    std::int64_t fence = 0;
    std::string by = {};
    std::uint32_t known = 0;  // hosts that belong to the cluster, including absent ones
    std::vector<AbsentHost> absent = {};
    std::uint32_t more = 0;  // absent hosts that are not in the list
    std::vector<Namesake> namesakes = {};

    bool operator==(const HostsBulletin&) const = default;
};

enum class FindingKind : std::uint8_t {
    check_failed,
    process_ended,
    port_blocked,
    hung,
    disk_full,
    agent_gone,
    host_unreachable,
    network_part,
    own_network,
    repair_failed,
};
constexpr std::array<std::string_view, 10> words(FindingKind) {
    return {"check_failed",
            "process_ended",
            "port_blocked",
            "hung",
            "disk_full",
            "agent_gone",
            "host_unreachable",
            "network_part",
            "own_network",
            "repair_failed"};
}

struct Evidence {
    std::string by = {};  // the witness: a node
    std::string says = {};

    bool operator==(const Evidence&) const = default;
};

struct Finding {
    std::string id = {};
    FindingKind kind{};
    std::string service = {};   // empty: it concerns the host
    std::string instance = {};  // its id
    std::string host = {};
    std::int64_t since_ms = 0;
    std::string cause = {};  // "killed for memory"
    std::vector<Evidence> evidence = {};
    std::uint32_t hosts = 1;  // more than one: all of them have this problem
    // Only a master of release 0.3.0 sets these. It has no AlertsBulletin.
    std::int64_t told = 0;      // the fence of the master that notified a person; 0: none has
    std::int64_t ended_ms = 0;  // it is over, but a person has not been told yet; 0: it is not over

    bool operator==(const Finding&) const = default;
};

struct IllBulletin {
    std::int64_t fence = 0;
    std::string by = {};
    std::vector<Finding> findings = {};
    std::uint32_t more = 0;

    bool operator==(const IllBulletin&) const = default;
};

// The input of the command of [alerts]: one problem, or many similar ones.
struct Alert {
    std::string id = {};
    std::string kind = {};  // that of a finding, or another word
    std::string service = {};
    std::string instance = {};
    std::string host = {};
    std::int64_t since_ms = 0;
    std::string cause = {};
    std::vector<Evidence> evidence = {};
    std::uint32_t hosts = 1;    // the number of its problems
    std::int64_t ended_ms = 0;  // 0: it is not over
    bool is_down = false;       // nothing of the service, host or core works
    // Only for the next master:
    std::string key = {};  // of its problem; for many alike, of their group
    bool is_told = false;  // a person knows that it has begun

    bool operator==(const Alert&) const = default;
};

struct AlertsBulletin {
    std::int64_t fence = 0;
    std::string by = {};
    std::vector<Alert> alerts = {};

    bool operator==(const AlertsBulletin&) const = default;
};

// Any server may write one, as an ephemeral znode: the master may be the silent host.
struct SilentBulletin {
    std::vector<std::string> hosts = {};
    std::chrono::milliseconds after{};  // the server's guard.silent_after

    bool operator==(const SilentBulletin&) const = default;
};

struct Bulletins {
    CoreBulletin core;
    HostsBulletin hosts;
    IllBulletin ill;
    AlertsBulletin alerts = {};
    std::map<std::string, SilentBulletin> silent = {};  // by the node of its server
    std::int64_t changed_at = 0;                        // the newest zxid that was read
};

inline constexpr std::string_view findings_root = "/roster/findings";
inline constexpr std::string_view core_part = "core";
inline constexpr std::string_view hosts_part = "hosts";
inline constexpr std::string_view ill_part = "ill";
inline constexpr std::string_view alerts_part = "alerts";
inline constexpr std::string_view silent_prefix = "silent-";  // and the server's node, escaped
inline constexpr std::size_t bulletin_bytes_max = 32U << 10U;
inline constexpr std::size_t bulletin_entries_max = 200;

// The last entries of a list that is too long are left out, and `more` counts them.
std::string encode(CoreBulletin bulletin);
std::string encode(HostsBulletin bulletin);
std::string encode(IllBulletin bulletin);
std::string encode(AlertsBulletin bulletin);
std::string encode(SilentBulletin bulletin);

// Stores the bulletin `part` in `to`. Returns the error, and then changes nothing; empty: none.
std::string take(std::string_view part, std::string_view json, Bulletins& to);
// Forgets the bulletin `part`.
void drop(std::string_view part, Bulletins& from);

// Returns whether the master with this number may overwrite `there`, which the transaction
// `written_at` has written.
bool may_replace(std::string_view there, std::int64_t written_at, std::int64_t fence);

constexpr auto fields_of(const CoreServer*) {
    return std::tuple{
        Field{&CoreServer::node, {.znode = "node"}},
        Field{&CoreServer::address, {.znode = "address"}},
        Field{&CoreServer::role, {.znode = "role"}},
        Field{&CoreServer::leads, {.znode = "leads"}},
        Field{&CoreServer::is_connected, {.znode = "connected"}},
        Field{&CoreServer::is_late, {.znode = "late"}},
        Field{&CoreServer::since_ms, {.znode = "since"}},
        Field{&CoreServer::is_stuck, {.znode = "stuck"}},
        Field{&CoreServer::is_full, {.znode = "full"}},
    };
}
constexpr auto fields_of(const CoreBulletin*) {
    return std::tuple{
        Field{&CoreBulletin::fence, {.znode = "fence"}},
        Field{&CoreBulletin::by, {.znode = "by"}},
        Field{&CoreBulletin::servers, {.znode = "servers"}},
    };
}
constexpr auto fields_of(const AbsentHost*) {
    return std::tuple{
        Field{&AbsentHost::node, {.znode = "node"}},
        Field{&AbsentHost::address, {.znode = "address"}},
        Field{&AbsentHost::why, {.znode = "why"}},
        Field{&AbsentHost::since_ms, {.znode = "since"}},
        Field{&AbsentHost::services, {.znode = "services"}},
        Field{&AbsentHost::version, {.znode = "version"}},
        Field{&AbsentHost::was_server, {.znode = "server"}},
        Field{&AbsentHost::stays_up, {.znode = "staysUp"}, {.optional = true}},
        Field{&AbsentHost::has_hook, {.znode = "hasHook"}, {.optional = true}},
        Field{&AbsentHost::is_terminated, {.znode = "terminated"}, {.optional = true}},
    };
}
constexpr auto fields_of(const Namesake*) {
    return std::tuple{
        Field{&Namesake::node, {.znode = "node"}},
        Field{&Namesake::address, {.znode = "address"}},
        Field{&Namesake::is_clone, {.znode = "clone"}},
        Field{&Namesake::since_ms, {.znode = "since"}},
    };
}
constexpr auto fields_of(const HostsBulletin*) {
    return std::tuple{
        Field{&HostsBulletin::fence, {.znode = "fence"}},
        Field{&HostsBulletin::by, {.znode = "by"}},
        Field{&HostsBulletin::known, {.znode = "known"}},
        Field{&HostsBulletin::absent, {.znode = "absent"}},
        Field{&HostsBulletin::more, {.znode = "more"}},
        Field{&HostsBulletin::namesakes, {.znode = "namesakes"}},
    };
}
constexpr auto fields_of(const Evidence*) {
    return std::tuple{
        Field{&Evidence::by, {.znode = "by"}},
        Field{&Evidence::says, {.znode = "says"}},
    };
}
constexpr auto fields_of(const Finding*) {
    return std::tuple{
        Field{&Finding::id, {.znode = "id"}},
        Field{&Finding::kind, {.znode = "kind"}},
        Field{&Finding::service, {.znode = "service"}},
        Field{&Finding::instance, {.znode = "instance"}},
        Field{&Finding::host, {.znode = "host"}},
        Field{&Finding::since_ms, {.znode = "since"}},
        Field{&Finding::cause, {.znode = "cause"}},
        Field{&Finding::evidence, {.znode = "evidence"}},
        Field{&Finding::hosts, {.znode = "hosts"}},
        Field{&Finding::told, {.znode = "told"}},
        Field{&Finding::ended_ms, {.znode = "ended"}},
    };
}
constexpr auto fields_of(const IllBulletin*) {
    return std::tuple{
        Field{&IllBulletin::fence, {.znode = "fence"}},
        Field{&IllBulletin::by, {.znode = "by"}},
        Field{&IllBulletin::findings, {.znode = "findings"}},
        Field{&IllBulletin::more, {.znode = "more"}},
    };
}
constexpr auto fields_of(const Alert*) {
    return std::tuple{
        Field{&Alert::id, {.znode = "id"}},
        Field{&Alert::kind, {.znode = "kind"}},
        Field{&Alert::service, {.znode = "service"}},
        Field{&Alert::instance, {.znode = "instance"}},
        Field{&Alert::host, {.znode = "host"}},
        Field{&Alert::since_ms, {.znode = "since"}},
        Field{&Alert::cause, {.znode = "cause"}},
        Field{&Alert::evidence, {.znode = "evidence"}},
        Field{&Alert::hosts, {.znode = "hosts"}},
        Field{&Alert::ended_ms, {.znode = "ended"}},
        Field{&Alert::is_down, {.znode = "down"}},
        Field{&Alert::key, {.znode = "key"}},
        Field{&Alert::is_told, {.znode = "told"}},
    };
}
constexpr auto fields_of(const SilentBulletin*) {
    return std::tuple{
        Field{&SilentBulletin::hosts, {.znode = "hosts"}},
        Field{&SilentBulletin::after, {.znode = "after"}},
    };
}
constexpr auto fields_of(const AlertsBulletin*) {
    return std::tuple{
        Field{&AlertsBulletin::fence, {.znode = "fence"}},
        Field{&AlertsBulletin::by, {.znode = "by"}},
        Field{&AlertsBulletin::alerts, {.znode = "alerts"}},
    };
}

}  // namespace agent::bulletins
