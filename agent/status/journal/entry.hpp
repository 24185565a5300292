#pragma once
// One change in the cluster: what changed, from what to what, why, and who did it.
//
// Fed by:  Changes, for what the catalog shows; notes, for what people do.
// Read by: Journal, /v1/roster/journal.
// Thread:  any; these are values.
// Holds:   time and index come from the tree, so all agents that saw the change have the same entry,
//          with the same id. When something disappears, the tree keeps no time: that is the core's
//          time when the agent noticed.

#include "agent/base/model/fields.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

namespace agent::journal {

// The subject of an entry decides who may read it.
enum class Subject : std::uint8_t {
    cluster,
    service,
    instance,
    host,
    key,
    lock,
    token,
    job,
    files
};
constexpr std::array<std::string_view, 9> words(Subject) {
    return {"cluster", "service", "instance", "host", "key", "lock", "token", "job", "files"};
}

// Words for `what`. People's actions have others.
inline constexpr std::string_view registered = "registered";
inline constexpr std::string_view gone = "gone";
inline constexpr std::string_view held = "held";
inline constexpr std::string_view no_longer_held = "no longer held";
inline constexpr std::string_view new_state =
    "state";  // of an instance or a host, from one to another
inline constexpr std::string_view changed = "changed";
// One entry for many keys: `key` is their prefix.
inline constexpr std::string_view removed_by_prefix = "removed by prefix";

struct Entry {
    std::int64_t time_ms = 0;  // since 1970
    std::uint64_t index = 0;   // the transaction; 0: there was none
    // The transaction that tells this entry from others like it. For something that is gone: the one
    // that created it, because agents may learn of the removal at different indexes.
    std::uint64_t origin = 0;
    Subject kind{};
    std::string service = {};
    std::string instance = {};  // its id; `host` has it
    std::string host = {};
    std::string key = {};      // also the name of a lock, token, command or set
    std::string what = {};     // "registered", "state", "drained"
    std::string from = {};     // "passing"
    std::string to = {};       // "critical"
    std::string why = {};      // "check tcp:8080: connection refused"
    std::string by = {};       // "user deploy on host1"; empty: it happened by itself
    std::string at = {};       // where the instance was answered: "10.0.0.5:8080"
    std::string request = {};  // of the HTTP API, without its token: "PUT /v1/agent/reload"

    bool operator==(const Entry&) const = default;
};

constexpr auto fields_of(const Entry*) {
    return std::tuple{
        Field{&Entry::time_ms, {.consul = "TimeMs"}},
        Field{&Entry::index, {.consul = "Index"}},
        Field{&Entry::kind, {.consul = "Kind", .znode = "kind"}},
        Field{&Entry::service, {.consul = "Service", .znode = "service"}},
        Field{&Entry::instance, {.consul = "ServiceID", .znode = "instance"}},
        Field{&Entry::host, {.consul = "Node", .znode = "host"}},
        Field{&Entry::key, {.consul = "Key", .znode = "key"}},
        Field{&Entry::what, {.consul = "Change", .znode = "what"}},
        Field{&Entry::from, {.consul = "From", .znode = "from"}},
        Field{&Entry::to, {.consul = "To", .znode = "to"}},
        Field{&Entry::why, {.consul = "Reason", .znode = "why"}},
        Field{&Entry::by, {.consul = "By", .znode = "by"}},
        Field{&Entry::at, {.consul = "Address"}},
        Field{&Entry::request, {.consul = "Request", .znode = "request"}},
    };
}

// Texts above this are cut: znodes and requests may have longer ones.
inline constexpr std::size_t text_bytes_max = 512;
void cut_texts(Entry& entry);

// Equal on all agents for the same change: "8c0f6d1e42ab".
std::string id_of(const Entry& entry);

// The name that `roster journal` prints: "web@host2", "db main@host2", "app/flag", "cluster".
std::string name_of(const Entry& entry);

// Whether the entry is about the service, instance, host, key or lock of this name. The name may also
// be as printed, or end with '/' for all keys below it.
bool is_about(const Entry& entry, std::string_view name);

// The change in the words of earlier releases: "passing -> critical", "draining on", "gone".
std::string describe(const Entry& entry);

}  // namespace agent::journal
