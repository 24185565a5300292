#pragma once
// Consul's key-value store on znodes: one znode per key, every key in memory on every agent.
// An agent with a bound has only the keys that it follows: call hold() before you look at any.
//
// Fed by:  http/kv_api (writes), a Mirror of /roster/kv (everything that is read).
// Read by: http, through KvPublications; transactions (agent/consul), which write, too.
// Thread:  agent. Entries are immutable and may be read on any thread.
// Holds:   a write completes after this agent's own view has it (read-your-writes). A write keeps
//          its key's lock: the first lock of an existing key also writes the root, and all writes
//          to unlocked keys check the root's version.
// Fails:   coord::Errc: bad_arguments for a key or value above the limits; operation_timeout if a
//          write was committed but this agent's view did not follow in time. A compare-and-set that
//          does not match returns `false`, not an error.

#include "agent/base/model/catalog_index.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/cluster/keys/followed_keys.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/note.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::keys {

struct KvEntry {
    std::string key;  // opaque bytes; '/' has no special meaning
    std::string value = {};
    std::uint64_t flags = 0;
    std::uint64_t lock_index = 0;
    std::string session = {};
    CatalogIndex create_index{};
    CatalogIndex modify_index{};
    std::int32_t version = 0;  // of its znode
};

using KvEntries = coord::Mirror<KvEntry>::Entries;  // by key
using KvPublication = coord::MirrorStep<KvEntry>;
using KvSubscriber = coord::Mirror<KvEntry>::Subscriber;

inline constexpr std::size_t kv_key_bytes_max = 1024;
inline constexpr std::size_t kv_value_bytes_max = 512U << 10U;

// How long an agent with a bound follows keys after a request.
enum class Keep { briefly, always };

std::string kv_path(std::string_view key);
// The content of a key's znode: version, flags, lock, session, value.
std::string encode(const KvEntry& entry);
Parsed<KvEntry> decode_kv(std::string_view znode);

class KvStore {
public:
    static constexpr bool has_no_problems = true;

    // `bytes_max`: of the keys that this host has not asked for. Nothing: it has all keys.
    explicit KvStore(coord::Client& client, std::optional<std::size_t> bytes_max = {});
    ~KvStore();
    KvStore(const KvStore&) = delete;
    KvStore& operator=(const KvStore&) = delete;

    void subscribe(KvSubscriber subscriber);  // before start()
    void start();
    void stop();

    // With `cas` the key must have this ModifyIndex, or must not exist if it is 0. Returns whether
    // the write was done. Removing a missing key returns true, with `cas` 0 false.
    coord::Task<coord::Result<bool>> put(std::string key,
                                         std::string value,
                                         std::uint64_t flags,
                                         std::optional<std::uint64_t> cas,
                                         coord::Note note = {});
    coord::Task<coord::Result<bool>>
    remove(std::string key, std::optional<std::uint64_t> cas, coord::Note note = {});
    // Removes all keys that start with `prefix` at the time of the call. Not atomic.
    coord::Task<coord::Result<bool>> remove_prefix(std::string prefix);
    // For ?consistent: completes when the view has everything committed before the call.
    coord::Task<coord::Result<void>> sync();

    // Completes when the view has the keys of these ranges. They stay until the result is destroyed or
    // dropped. Fails with quota_exceeded if they are too large.
    coord::Task<coord::Result<KeyHolds>> hold(std::vector<KeyRange> ranges,
                                              Keep keep = Keep::briefly);
    coord::Task<coord::Result<KeyHolds>> hold(KeyRange range, Keep keep = Keep::briefly);
    // The master needs all keys, whatever they take.
    void lift_bound(bool is_lifted);
    [[nodiscard]] bool is_bounded() const;  // any thread
    [[nodiscard]] bool follows_all() const;
    [[nodiscard]] std::size_t bytes() const;  // of the keys and values in the view

    // Completes when the view has everything up to `zxid`.
    coord::Task<coord::Result<void>> reached(coord::Zxid zxid);

    [[nodiscard]] std::shared_ptr<const KvEntry> find(const std::string& key) const;
    [[nodiscard]] const KvEntries& entries() const;
    // The sessions that have locked a key, and the keys of one.
    [[nodiscard]] std::vector<std::string> lock_owners() const;
    [[nodiscard]] std::vector<std::shared_ptr<const KvEntry>>
    locked_by(const std::string& session) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::keys
