#include "agent/cluster/keys/kv.hpp"

#include "agent/cluster/keys/kv_generations.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/owner.hpp"
#include "coord/proto/feed.hpp"
#include "coord/recipe/update_znode.hpp"

#include <algorithm>
#include <cassert>
#include <limits>
#include <malloc.h>
#include <map>
#include <set>
#include <utility>

namespace agent::keys {
namespace {

using coord::Errc;
using coord::Note;
using coord::Result;

constexpr char format_version = 1;
constexpr std::size_t header_bytes = 1 + 8 + 8 + 2;  // version, flags, lock index, session's length
constexpr std::size_t removed_at_once = 128;
constexpr int kv_attempts_max = 100;  // if others write the same key
constexpr std::chrono::seconds kv_view_patience{5};
constexpr std::chrono::seconds kv_read_patience{20};
constexpr std::size_t freed_bytes_min = std::size_t{1} << 20U;  // to give back to the system
constexpr std::chrono::seconds trim_every{5};
constexpr std::chrono::seconds trim_at_once{0};

template <class Number>
void append_big_endian(std::string& out, Number number) {
    const std::uint64_t bits = number;
    for (auto shift = std::numeric_limits<Number>::digits; shift > 0; shift -= 8)
        out += static_cast<char>((bits >> static_cast<unsigned>(shift - 8)) & 0xFFU);
}

template <class Number>
Number take_big_endian(std::string_view& in) {
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < sizeof(Number); ++i)
        number = number << 8U | static_cast<unsigned char>(in[i]);
    in.remove_prefix(sizeof(Number));
    return static_cast<Number>(number);
}

// Explicit, because an error code also converts to bool.
Result<bool> failed(const coord::Error& error) { return {boost::system::in_place_error, error}; }

// A key that was dropped looks missing, so the comparison says nothing.
Result<bool> unless_dropped(const Result<bool>& has_matched, const KeyHolds& held) {
    const bool is_unknown = has_matched && !has_matched.value() && is_any_dropped(held);
    return is_unknown ? failed(Errc::quota_exceeded) : has_matched;
}

Parsed<KvEntry> read_entry(const std::string& key, const coord::CachedZnode& znode) {
    auto read = decode_kv(znode.data);
    if (!read.value) return read;
    read.value->key = key;
    read.value->create_index = to_index(znode.stat.czxid);
    read.value->modify_index = to_index(znode.stat.mzxid);
    read.value->version = znode.stat.version;
    return read;
}

bool is_valid_key(const std::string& key) { return !key.empty() && key.size() <= kv_key_bytes_max; }

// An estimate: the tables of three parts have the key, too.
std::size_t memory_of(const KvEntry& entry) {
    constexpr std::size_t overhead = 400;
    return overhead + 3 * entry.key.size() + entry.value.size();
}

// The keys "." and ".." are escaped unlike longer keys that begin so.
KeyRange followable(KeyRange range) {
    if (range.is_prefix && (range.key == "." || range.key == "..")) range.key.clear();
    return range;
}

std::string choice_of(const KeyRange& range) {
    const auto name = coord::escape_component(range.key);
    return range.is_prefix ? coord::any_with_prefix(name) : name;
}

KeyRange range_of(std::string_view choice) {
    const auto prefix = coord::prefix_in(choice);
    return {coord::read_component(prefix.value_or(choice)).value_or(""), prefix.has_value()};
}

}  // namespace

std::string kv_path(std::string_view key) {
    return std::string(kv_root) + '/' + escape_component(key);
}

std::string encode(const KvEntry& entry) {
    assert(entry.session.size() <= std::numeric_limits<std::uint16_t>::max());
    std::string out;
    out.reserve(header_bytes + entry.session.size() + entry.value.size());
    out += format_version;
    append_big_endian(out, entry.flags);
    append_big_endian(out, entry.lock_index);
    append_big_endian(out, static_cast<std::uint16_t>(entry.session.size()));
    out += entry.session;
    out += entry.value;
    return out;
}

Parsed<KvEntry> decode_kv(std::string_view znode) {
    if (znode.size() < header_bytes || znode.front() != format_version)
        return {std::nullopt, "not an entry of the key-value store"};
    znode.remove_prefix(1);
    KvEntry entry;
    entry.flags = take_big_endian<std::uint64_t>(znode);
    entry.lock_index = take_big_endian<std::uint64_t>(znode);
    const std::size_t session_bytes = take_big_endian<std::uint16_t>(znode);
    if (znode.size() < session_bytes) return {std::nullopt, "its session is truncated"};
    entry.session = znode.substr(0, session_bytes);
    entry.value = znode.substr(session_bytes);
    return {std::move(entry), {}};
}

struct KvStore::State {
    State(coord::Client& of_agent, std::optional<std::size_t> bytes_max)
        : client(of_agent),
          followed(bytes_max),
          cache(client,
                std::string(kv_root),
                1,
                followed ? bounded_callbacks() : keys.callbacks(),
                followed ? coord::Following::chosen_by_prefix : coord::Following::everything) {
        keys.subscribe([this](const auto& step) { watch(*step); });
        if (followed && followed->follows_all()) cache.follow(choice_of(keys_below("")));
        if (followed) trimming.start_asleep();
    }

    void watch(const KvPublication& step);
    coord::TreeCacheCallbacks bounded_callbacks();
    [[nodiscard]] std::size_t memory_at(std::string_view path) const;
    [[nodiscard]] std::size_t memory_in(const KeyRange& range) const;
    coord::Task<Result<KeyHolds>> hold(std::vector<KeyRange> ranges, Keep keep);
    void trim();
    // With a bound, the view may be busy with the first read of a large prefix.
    [[nodiscard]] std::chrono::seconds patience() const {
        const bool may_read = followed && client.state() == coord::SessionState::connected;
        return may_read ? kv_read_patience : kv_view_patience;
    }

    coord::Task<Result<coord::Zxid>> write(const std::string& key, KvEntry entry, const Note& note);
    coord::Task<Result<coord::Zxid>>
    write_new(const std::string& key, std::string content, const Note& note);
    coord::Task<Result<coord::Zxid>> change(const std::string& key,
                                            std::optional<std::uint64_t> index,
                                            std::optional<KvEntry> entry,
                                            const Note& note);
    coord::Task<Result<bool>> change_at(const std::string& key,
                                        std::uint64_t index,
                                        std::optional<KvEntry> entry,
                                        const Note& note);
    coord::Task<Result<coord::Zxid>>
    write_unlocked(const std::string& key, const KvEntry& entry, const Note& note);
    coord::Task<Result<void>> catch_up();
    coord::Task<Result<coord::Zxid>>
    create(const std::string& key, std::string content, const Note& note);
    coord::Task<Result<coord::Zxid>> commit(std::vector<coord::Op> ops, const Note& note);
    coord::Task<Result<std::shared_ptr<const KvEntry>>> find_at(const std::string& key,
                                                                std::uint64_t index);
    coord::Task<Result<bool>> seen(coord::Zxid zxid);
    coord::Task<Result<void>> remove_all(std::vector<std::string> paths);

    coord::Client& client;
    coord::Owner owner;
    coord::MetricSet metrics;
    coord::Gauge size{
        metrics, "roster_kv_entries", "Keys of the key-value store that this agent has."};
    coord::SkippedZnodes malformed{"agent.kv",
                                   metrics,
                                   "roster_kv_malformed_total",
                                   "Znodes below /roster/kv that are not valid entries."};
    coord::Mirror<KvEntry> keys{{.read = read_entry, .malformed = malformed}};
    std::optional<FollowedKeys> followed;  // nothing: all keys, without a bound
    std::size_t memory = 0;                // with a bound: of `keys`, before they are published
    std::size_t bytes = 0;
    bool has_freed_much = false;  // in the last trim()
    coord::Loop trimming{client.io(), "trim keys", {}, [this] { trim(); }};
    coord::TreeCache cache;
    std::map<std::string, std::set<std::string>> locked;  // keys, by session
    std::int32_t root_version = -1;                       // at which `keys` has all locks
};

void KvStore::State::watch(const KvPublication& step) {
    size.set(keys.entries().size());
    for (const auto& [before, after] : step.changes) {
        if (after) bytes += after->key.size() + after->value.size();
        if (before) bytes -= before->key.size() + before->value.size();
        if (before && !before->session.empty()) {
            const auto held = locked.find(before->session);
            held->second.erase(before->key);
            if (held->second.empty()) locked.erase(held);
        }
        if (after && !after->session.empty()) locked[after->session].insert(after->key);
    }
}

// ---- with a bound

coord::TreeCacheCallbacks KvStore::State::bounded_callbacks() {
    auto callbacks = keys.callbacks();
    callbacks.put = [this](const coord::CachedZnode& znode) {
        memory -= memory_at(znode.path);
        keys.put(znode);
        memory += memory_at(znode.path);
        trimming.wake_after(followed->must_trim(memory) ? trim_at_once : trim_every);
    };
    callbacks.removed = [this](std::string_view path, coord::Zxid) {
        memory -= memory_at(path);
        keys.removed(path);
    };
    callbacks.has_read = [this](std::string_view choice) { followed->note_read(range_of(choice)); };
    return callbacks;
}

std::size_t KvStore::State::memory_at(std::string_view path) const {
    const auto entry = keys.find(coord::read_component(coord::node_name(path)).value_or(""));
    return entry ? memory_of(*entry) : 0;
}

std::size_t KvStore::State::memory_in(const KeyRange& range) const {
    std::size_t sum = 0;
    const auto& all = keys.entries();
    for (auto at = all.lower_bound(range.key);
         at != all.end() &&
         (range.is_prefix ? at->first.starts_with(range.key) : at->first == range.key);
         ++at)
        sum += memory_of(*at->second);
    return sum;
}

void KvStore::State::trim() {
    const auto bytes_of = std::bind_front(&State::memory_in, this);
    const auto before = memory;
    const bool followed_all = followed->follows_all();
    for (bool has_dropped = true; has_dropped;) {
        const auto dropped = followed->trim(memory, bytes_of, std::chrono::steady_clock::now());
        for (const auto& range : dropped) cache.unfollow(choice_of(range));
        has_dropped = !dropped.empty();
    }
    if (followed_all && !followed->follows_all())
        coord::logger("agent.kv")
            .warn("the keys exceed catalog.key_bytes_max: from now on, this agent follows only "
                  "those that its host asks for");
    // Other threads free their part of the keys a moment later.
    if (std::exchange(has_freed_much, before - memory >= freed_bytes_min)) ::malloc_trim(0);
    if (has_freed_much || followed->may_trim_later(memory)) trimming.wake_after(trim_every);
}

coord::Task<Result<KeyHolds>> KvStore::State::hold(std::vector<KeyRange> ranges, Keep keep) {
    KeyHolds holds;
    if (!followed) co_return holds;
    std::erase_if(ranges, [](const auto& range) { return range.key.size() > kv_key_bytes_max; });
    const auto now = std::chrono::steady_clock::now();
    bool has_all = true;
    for (auto& range : ranges) {
        range = followable(std::move(range));
        auto found = followed->use(range, now);
        has_all = has_all && found;
        if (!found) {
            found = followed->ask(range, now);
            if (!found) co_return Errc::quota_exceeded;
            cache.follow(choice_of(range));
        }
        holds.push_back(std::move(found));
    }
    trimming.wake_after(followed->must_trim(memory) ? trim_at_once : trim_every);
    if (!has_all) {
        const auto read = co_await cache.reached(client.last_zxid(), patience());
        if (is_any_dropped(holds)) co_return Errc::quota_exceeded;
        if (!read) co_return read.error();
    }
    for (std::size_t i = 0; keep == Keep::always && i < ranges.size(); ++i) {
        holds[i] = followed->keep(ranges[i], now);
        cache.follow(choice_of(ranges[i]));  // So it stays when a wider range is dropped.
    }
    co_return holds;
}

// ---- writes

coord::Task<Result<coord::Zxid>> KvStore::State::commit(std::vector<coord::Op> ops,
                                                        const Note& note) {
    const auto error = co_await coord::commit_all(client, std::move(ops), note);
    if (error) co_return error;
    co_return client.last_zxid();
}

coord::Task<Result<coord::Zxid>>
KvStore::State::create(const std::string& key, std::string content, const Note& note) {
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CreateOp{kv_path(key), std::move(content)});
    ops.emplace_back(coord::SetDataOp{generation_path(key), ""});
    auto made = co_await commit(ops, note);
    if (!made && made.error() == Errc::no_node) {
        const auto root = co_await client.ensure_path(std::string(kv_root));
        if (!root) co_return root.error();
        const auto generation = co_await read_generations(client, generations_in(ops));
        if (!generation) co_return generation.error();
        made = co_await commit(std::move(ops), note);
    }
    co_return made;
}

// Keeps the lock of the key. If we know of none, the last writer wins without retries. But
// that fails whenever any key gets its first lock, so every third attempt checks this key alone.
coord::Task<Result<coord::Zxid>>
KvStore::State::write(const std::string& key, KvEntry entry, const Note& note) {
    coord::Error error = Errc::bad_version;
    for (int i = 0; i < kv_attempts_max; ++i) {
        const auto held = keys.find(key);
        Result<coord::Zxid> written = Errc::ok;
        if (!held)
            written = co_await write_new(key, encode(entry), note);
        else if (held->lock_index > 0 || i % 3 == 2)
            written = co_await change(key, std::nullopt, entry, note);
        else
            written = co_await write_unlocked(key, entry, note);
        if (written) co_return written;
        error = written.error();
        if (!coord::is_conflict(error)) co_return error;
        if (const auto current = co_await catch_up(); !current) co_return current.error();
    }
    co_return error;
}

// Also replaces a znode that is not a valid entry.
coord::Task<Result<coord::Zxid>>
KvStore::State::write_new(const std::string& key, std::string content, const Note& note) {
    const auto made = co_await create(key, content, note);
    if (made || made.error() != Errc::node_exists) co_return made;
    const auto found = co_await client.get_data(kv_path(key));
    if (!found) co_return found.error();
    if (decode_kv(found->data).value) co_return Errc::node_exists;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::SetDataOp{kv_path(key), std::move(content), found->stat.version});
    co_return co_await commit(std::move(ops), note);
}

// Writes the key with its lock, or removes it if there is no `entry`. Conflicts if the key is not as
// in the view, or was not last changed at `index`.
coord::Task<Result<coord::Zxid>> KvStore::State::change(const std::string& key,
                                                        std::optional<std::uint64_t> index,
                                                        std::optional<KvEntry> entry,
                                                        const Note& note) {
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CheckOp{generation_path(key)});
    const auto generations = co_await read_generations(client, generations_in(ops));
    if (!generations) co_return generations.error();
    expect_generations(*generations, ops);
    if (const auto current = co_await seen(client.last_zxid()); !current) co_return current.error();
    const auto held = keys.find(key);
    if (!held || (index && static_cast<std::uint64_t>(held->modify_index) != *index))
        co_return Errc::bad_version;
    if (entry) {
        entry->lock_index = held->lock_index;
        entry->session = held->session;
        ops.emplace_back(coord::SetDataOp{kv_path(key), encode(*entry), held->version});
    } else {
        ops.emplace_back(coord::RemoveOp{kv_path(key), held->version});
    }
    co_return co_await commit(std::move(ops), note);
}

// Compares and sets, or removes. Retries after a conflict: another key may have caused it.
coord::Task<Result<bool>> KvStore::State::change_at(const std::string& key,
                                                    std::uint64_t index,
                                                    std::optional<KvEntry> entry,
                                                    const Note& note) {
    for (int i = 0; i < kv_attempts_max; ++i) {
        const auto held = co_await find_at(key, index);
        if (!held) co_return failed(held.error());
        if (!*held) co_return false;
        const auto changed = co_await change(key, index, entry, note);
        if (changed) co_return co_await seen(*changed);
        if (!coord::is_conflict(changed.error())) co_return failed(changed.error());
        if (const auto current = co_await catch_up(); !current) co_return failed(current.error());
    }
    co_return failed(Errc::bad_version);
}

coord::Task<Result<coord::Zxid>>
KvStore::State::write_unlocked(const std::string& key, const KvEntry& entry, const Note& note) {
    if (root_version < 0) co_return Errc::bad_version;
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::CheckOp{std::string(kv_root), root_version});
    ops.emplace_back(coord::SetDataOp{kv_path(key), encode(entry)});
    co_return co_await commit(std::move(ops), note);
}

// Waits until the view has everything committed before the call, and reads the root's version.
coord::Task<Result<void>> KvStore::State::catch_up() {
    if (const auto synced = co_await client.sync(std::string(kv_root)); !synced)
        co_return synced.error();
    const auto root = co_await client.exists(std::string(kv_root));
    if (!root) co_return root.error();
    const auto reached = co_await cache.reached(client.last_zxid(), patience());
    if (!reached) co_return reached.error();
    root_version = root->version;
    co_return Result<void>();
}

// Returns the entry if our view confirms that it was last changed at `index`; otherwise null. An
// index newer than our view may come from another agent.
coord::Task<Result<std::shared_ptr<const KvEntry>>> KvStore::State::find_at(const std::string& key,
                                                                            std::uint64_t index) {
    const auto index_of = [](const auto& held) {
        return held ? static_cast<std::uint64_t>(held->modify_index) : 0;
    };
    auto held = keys.find(key);
    if (index_of(held) < index) {
        if (const auto current = co_await catch_up(); !current) co_return current.error();
        held = keys.find(key);
    }
    if (index_of(held) != index) held.reset();
    co_return held;
}

coord::Task<Result<bool>> KvStore::State::seen(coord::Zxid zxid) {
    const auto reached = co_await cache.reached(zxid, patience());
    if (!reached) co_return failed(reached.error());
    co_return true;
}

coord::Task<Result<void>> KvStore::State::remove_all(std::vector<std::string> paths) {
    std::vector<coord::Op> ops;
    for (const auto& path : paths) ops.emplace_back(coord::RemoveOp{path});
    const auto removed = co_await client.multi(std::move(ops));
    if (!removed) co_return removed.error();
    if (removed->first_error() == Errc::ok) co_return Result<void>();
    // One of them was missing, so none was removed. Remove them one by one.
    for (const auto& path : paths) {
        const auto one = co_await client.remove(path);
        if (!one && one.error() != Errc::no_node) co_return one.error();
    }
    co_return Result<void>();
}

// ---- public functions

KvStore::KvStore(coord::Client& client, std::optional<std::size_t> bytes_max)
    : state_(std::make_shared<State>(client, bytes_max)) {}
KvStore::~KvStore() { stop(); }

void KvStore::subscribe(KvSubscriber subscriber) { state_->keys.subscribe(std::move(subscriber)); }
void KvStore::start() { state_->cache.start(); }
void KvStore::stop() {
    state_->trimming.stop();
    state_->cache.stop();
}

coord::Task<Result<KeyHolds>> KvStore::hold(std::vector<KeyRange> ranges, Keep keep) {
    const auto state = state_;
    co_return co_await state->hold(std::move(ranges), keep);
}

coord::Task<Result<KeyHolds>> KvStore::hold(KeyRange range, Keep keep) {
    return hold(std::vector{std::move(range)}, keep);
}

void KvStore::lift_bound(bool is_lifted) {
    if (!state_->followed) return;
    state_->followed->lift_bound(is_lifted);
    if (is_lifted) state_->cache.follow(choice_of(keys_below("")));
    state_->trimming.wake();
}

bool KvStore::is_bounded() const { return state_->followed.has_value(); }
bool KvStore::follows_all() const { return !state_->followed || state_->followed->follows_all(); }
std::size_t KvStore::bytes() const { return state_->bytes; }

coord::Task<Result<bool>> KvStore::put(std::string key,
                                       std::string value,
                                       std::uint64_t flags,
                                       std::optional<std::uint64_t> cas,
                                       Note note) {
    const auto state = state_;
    assert(state->owner.here());
    if (!is_valid_key(key) || value.size() > kv_value_bytes_max) co_return Errc::bad_arguments;
    const auto held = co_await hold(one_key(key));
    if (!held) co_return failed(held.error());
    KvEntry entry;
    entry.value = std::move(value);
    entry.flags = flags;
    if (!cas) {
        const auto written = co_await state->write(key, std::move(entry), note);
        if (!written) co_return failed(written.error());
        co_return co_await state->seen(*written);
    }
    if (*cas == 0) {
        const auto made = co_await state->create(key, encode(entry), note);
        if (!made && made.error() == Errc::node_exists) co_return false;
        if (!made) co_return failed(made.error());
        co_return co_await state->seen(*made);
    }
    co_return unless_dropped(co_await state->change_at(key, *cas, std::move(entry), note), *held);
}

coord::Task<Result<bool>>
KvStore::remove(std::string key, std::optional<std::uint64_t> cas, Note note) {
    const auto state = state_;
    assert(state->owner.here());
    if (!is_valid_key(key)) co_return Errc::bad_arguments;
    if (cas == 0) co_return false;
    const auto held = co_await hold(one_key(key));
    if (!held) co_return failed(held.error());
    if (cas)
        co_return unless_dropped(co_await state->change_at(key, *cas, std::nullopt, note), *held);
    std::vector<coord::Op> ops;
    ops.emplace_back(coord::RemoveOp{kv_path(key)});
    const auto removed = co_await state->commit(std::move(ops), note);
    if (!removed && removed.error() == Errc::no_node) co_return true;
    if (!removed) co_return failed(removed.error());
    co_return co_await state->seen(*removed);
}

coord::Task<Result<bool>> KvStore::remove_prefix(std::string prefix) {
    const auto state = state_;
    assert(state->owner.here());
    if (prefix.size() > kv_key_bytes_max) co_return Errc::bad_arguments;
    const auto held = co_await hold(keys_below(prefix));
    if (!held) co_return failed(held.error());
    if (const auto up_to_date = co_await sync(); !up_to_date) co_return failed(up_to_date.error());
    if (is_any_dropped(*held)) co_return failed(Errc::quota_exceeded);
    std::vector<std::string> paths;
    const auto& keys = state->keys.entries();
    for (auto at = keys.lower_bound(prefix); at != keys.end() && at->first.starts_with(prefix);
         ++at) {
        paths.push_back(kv_path(at->first));
    }
    for (auto first = paths.begin(); first != paths.end();) {
        const auto size = std::min<std::ptrdiff_t>(removed_at_once, paths.end() - first);
        std::vector<std::string> batch(first, first + size);
        const auto removed = co_await state->remove_all(std::move(batch));
        if (!removed) co_return failed(removed.error());
        first += size;
    }
    if (paths.empty()) co_return true;
    co_return co_await state->seen(state->client.last_zxid());
}

coord::Task<Result<void>> KvStore::sync() {
    const auto state = state_;
    const auto up_to_date = co_await state->client.sync(std::string(kv_root));
    if (!up_to_date) co_return up_to_date.error();
    co_return co_await reached(state->client.last_zxid());
}

coord::Task<Result<void>> KvStore::reached(coord::Zxid zxid) {
    const auto state = state_;
    co_return co_await state->cache.reached(zxid, state->patience());
}

std::shared_ptr<const KvEntry> KvStore::find(const std::string& key) const {
    return state_->keys.find(key);
}

const KvEntries& KvStore::entries() const { return state_->keys.entries(); }

std::vector<std::string> KvStore::lock_owners() const {
    std::vector<std::string> sessions;
    for (const auto& [session, keys] : state_->locked) sessions.push_back(session);
    return sessions;
}

std::vector<std::shared_ptr<const KvEntry>> KvStore::locked_by(const std::string& session) const {
    std::vector<std::shared_ptr<const KvEntry>> held;
    const auto keys = state_->locked.find(session);
    if (keys == state_->locked.end()) return held;
    for (const auto& key : keys->second) {
        auto entry = state_->keys.find(key);
        if (entry && entry->session == session) held.push_back(std::move(entry));
    }
    return held;
}

std::vector<coord::Metric> KvStore::metrics() const { return state_->metrics.read(); }

}  // namespace agent::keys
