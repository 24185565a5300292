#pragma once
// Plans transactions of Consul's API on the key-value store. Writes nothing itself.
//
// Fed by:  ConsulStore, with operations of /v1/txn and /v1/kv.
// Read by: ConsulStore, which sends the plan as one multi.
// Thread:  agent. Pure: the view is an argument.
// Holds:   the multi succeeds only if everything that the plan depends on is still as in the view.
//          A key is locked only for an existing session. Acquiring a key renews the session, so
//          whoever ends the session knows all its keys.
// Fails:   every failing operation is reported, with Consul's text.
// Source:  Consul's agent/consul/state/txn.go, kvs.go.

#include "agent/cluster/keys/kv.hpp"
#include "agent/consul/records.hpp"
#include "coord/client/client.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::consul {

enum class KvVerb {
    set,
    cas,
    lock,
    unlock,
    get,
    get_or_empty,
    get_tree,
    check_index,
    check_session,
    check_not_exists,
    remove,
    remove_tree,
    remove_cas,
};
inline constexpr std::array<std::string_view, 13> kv_verb_names{"set",
                                                                "cas",
                                                                "lock",
                                                                "unlock",
                                                                "get",
                                                                "get-or-empty",
                                                                "get-tree",
                                                                "check-index",
                                                                "check-session",
                                                                "check-not-exists",
                                                                "delete",
                                                                "delete-tree",
                                                                "delete-cas"};

struct KvOperation {
    KvVerb verb{};
    std::string key;
    std::string value = {};
    std::uint64_t flags = 0;
    std::uint64_t index = 0;  // for cas, delete-cas and check-index
    std::string session = {};
};

struct KvFailure {
    std::size_t operation = 0;
    std::string what;
    // The key is in another state than the operation needs. Otherwise the operation is wrong.
    bool is_conflict = false;
};

struct KvResult {
    keys::KvEntry entry;  // without its value, unless it was asked for
    bool is_written = false;
};

struct KvPlan {
    std::vector<KvFailure> failures;
    std::vector<KvResult> results;
    std::vector<coord::Op> ops;  // empty if nothing is written
};

KvPlan plan(const std::vector<KvOperation>& operations,
            const keys::KvEntries& keys,
            const ConsulRecords& records);
// The keys that plan() looks at.
std::vector<keys::KeyRange> ranges_in(const std::vector<KvOperation>& operations);

// Returns the approximate size of a multi on the wire. Every server refuses more than 1 MiB.
std::size_t wire_bytes(const std::vector<coord::Op>& ops);
inline constexpr std::size_t multi_bytes_max = 1'000'000;

// The operations that end a session: its keys are released or deleted, and cannot be locked during
// its lock-delay.
struct SessionEnd {
    std::vector<coord::Op> ops;
    std::size_t keys = 0;      // how many of the keys, from the first on
    bool is_complete = false;  // false: more keys are left, for another multi
};
// `renewal`: the version of its znode below renewals_root; empty: that is gone, so the session
// cannot acquire more keys.
SessionEnd plan_end(const Session& session,
                    std::optional<std::int32_t> renewal,
                    const std::vector<std::shared_ptr<const keys::KvEntry>>& keys,
                    const ConsulRecords& records);

}  // namespace agent::consul
