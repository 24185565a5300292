#include "coord/recipe/tree_cache.hpp"

#include "coord/base/awaited.hpp"
#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <deque>
#include <list>
#include <random>
#include <unordered_set>
#include <utility>
#include <vector>

// Why no change is lost: the recursive watch is set before the first listing, so every change after
// the listing arrives as an event. The children of a newly created znode need no listing, because
// they are created under the watch. Events arrive before any response that reflects them. So once
// all paths with an event before a response have been read again, the cache has reported everything
// up to the zxid of that response.
//
// A round is one such step: it takes the dirty paths, reads them and reports them. Paths that
// become dirty meanwhile belong to the next round.
//
// After a lost connection, our own server tells which znodes have changed since; they become dirty.
// If it has forgotten, or is Apache ZooKeeper, everything is read again. To look at the stat of each
// znode instead would cost Apache ZooKeeper nine times as much CPU time.

namespace coord {
namespace {

namespace asio = boost::asio;

constexpr std::size_t batch_paths_max = 128;  // in one multiRead
constexpr std::size_t batches_in_flight_max = 8;
constexpr std::chrono::seconds retry_after{1};
// All agents may have lost their connection at once. They read again at random moments within this
// time for each znode they know.
constexpr std::chrono::microseconds spread_per_znode{20};

}  // namespace

struct TreeCache::State : std::enable_shared_from_this<TreeCache::State> {
    struct Known {
        Zxid czxid{};
        Zxid mzxid{};
        std::uint64_t seen = 0;  // the last full read that saw it
    };
    enum class Due {
        nothing,
        changes,     // what happened while there was no connection
        everything,  // a full read
    };
    struct Waiter {
        Waiter(asio::io_context& io, Zxid wanted, std::chrono::milliseconds patience)
            : zxid(wanted), reached(io, std::chrono::steady_clock::now() + patience) {}
        Zxid zxid;
        Awaited<bool> reached;
    };

    State(Client& owner, std::string path, std::size_t levels, TreeCacheCallbacks functions)
        : client(owner),
          root(std::move(path)),
          depth(levels),
          callbacks(std::move(functions)),
          retry(owner.io()) {}

    void start();
    void stop();
    Task<Result<void>> reached(Zxid zxid, std::chrono::milliseconds patience);

    void on_state(SessionState state);
    void on_event(const WatcherEvent& event);

    // Rounds.
    void begin_soon();
    void begin();
    Task<void> resume(std::uint64_t mine);
    void put_off(std::chrono::microseconds delay);
    Task<void> begin_full(std::uint64_t mine);
    void pump();
    Task<void> read_data(std::uint64_t mine, std::vector<std::string> paths);
    Task<void> list(std::uint64_t mine, std::vector<std::string> paths);
    void end();
    void drop_round();
    void give_up(const Error& error);
    void ask_for_less() { batch_paths = std::max<std::size_t>(1, batch_paths / 2); }
    [[nodiscard]] bool current(std::uint64_t mine) const { return mine == epoch && !stopped; }

    // Results of a read.
    void take(const std::string& path, Result<ZnodeData> found, Zxid zxid);
    void take_children(const std::string& path, const std::vector<std::string>& names);
    void note(Zxid zxid) { changed_at = std::max(changed_at, zxid); }
    void sweep();

    Task<void> catch_up();
    void wake_waiters();

    [[nodiscard]] std::size_t level(std::string_view path) const;
    [[nodiscard]] bool idle() const {
        return connected && !in_round && due == Due::nothing && dirty.empty();
    }
    [[nodiscard]] bool has_work() const {
        return (synced && !dirty.empty()) || (due != Due::nothing && !is_put_off);
    }

    Client& client;
    std::string root;
    std::size_t depth;
    TreeCacheCallbacks callbacks;

    bool connected = false;
    bool stopped = false;
    bool synced = false;
    std::map<std::string, Known, std::less<>> known;

    std::uint64_t epoch = 0;  // reads started in an earlier one are ignored
    bool begin_posted = false;
    bool in_round = false;
    bool full = false;  // this round is a full read
    Due due = Due::everything;
    bool is_put_off = false;  // `due` waits for the timer; dirty paths do not
    std::uint64_t full_reads = 0;
    Zxid begun_at{};
    Zxid told{};      // to `settled`
    Zxid reported{};  // every change up to here has been reported
    Stat root_stat;
    Zxid changed_at{};
    std::size_t batch_paths = batch_paths_max;
    std::size_t in_flight = 0;  // batches
    std::deque<std::string> to_read;
    std::deque<std::string> to_list;
    std::deque<std::string> dirty;
    std::unordered_set<std::string> dirty_set;
    std::unordered_set<std::string>
        bereaved;  // paths that lost a child: the parent's stat has the zxid
    asio::steady_timer retry;
    std::mt19937_64 random{std::random_device{}()};
    std::list<std::shared_ptr<Waiter>> waiters;
};

void TreeCache::State::start() {
    client.on_state([weak = weak_from_this()](SessionState state) {
        if (const auto self = weak.lock()) self->on_state(state);
    });
    client.on_event([weak = weak_from_this()](const WatcherEvent& event) {
        if (const auto self = weak.lock()) self->on_event(event);
    });
    if (client.state() == SessionState::connected) on_state(SessionState::connected);
}

void TreeCache::State::stop() {
    stopped = true;
    retry.cancel();
    for (const auto& waiter : waiters) waiter->reached.give_up();
}

void TreeCache::State::on_state(SessionState state) {
    if (stopped) return;
    if (idle()) reported = client.last_zxid();
    connected = state == SessionState::connected;
    // The response may have exceeded a limit of the client or the server: ask for less.
    if (in_round) ask_for_less();
    drop_round();
    if (connected) begin_soon();
}

void TreeCache::State::on_event(const WatcherEvent& event) {
    if (stopped) return;
    const bool removed = event.type == EventType::node_deleted;
    if (event.path == root && removed) {
        due = Due::everything;
        return begin_soon();
    }
    if (!removed && event.type != EventType::node_created &&
        event.type != EventType::node_data_changed) {
        return;
    }
    const auto at = level(event.path);
    if (at == 0 || at > depth) return;
    if (dirty_set.insert(event.path).second) dirty.push_back(event.path);
    if (removed) bereaved.emplace(parent_path(event.path));
    begin_soon();
}

// 1 for the root's children; 0 for the root and for paths outside it.
std::size_t TreeCache::State::level(std::string_view path) const {
    if (root != "/") {
        if (!path.starts_with(root)) return 0;
        path.remove_prefix(root.size());
    }
    if (path.size() < 2 || path.front() != '/') return 0;
    return static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
}

// ---- rounds

// Runs at the end of this turn of the event loop, so that the events of one multi form one round.
void TreeCache::State::begin_soon() {
    if (begin_posted || in_round || !connected) return;
    begin_posted = true;
    asio::post(client.io(), [self = shared_from_this()] {
        self->begin_posted = false;
        if (!self->stopped) self->begin();
    });
}

void TreeCache::State::begin() {
    if (in_round || !connected || !has_work()) return;
    in_round = true;
    const auto wanted = is_put_off ? Due::nothing : std::exchange(due, Due::nothing);
    full = wanted == Due::everything;
    if (wanted == Due::changes) {
        begun_at = reported;
        return spawn(client.io(), "tree_cache", [self = shared_from_this(), mine = epoch] {
            return self->resume(mine);
        });
    }
    begun_at = client.last_zxid();
    to_read = std::exchange(dirty, {});
    for (const auto& path : std::exchange(bereaved, {})) {
        if (!dirty_set.contains(path)) to_read.push_back(path);
    }
    dirty_set.clear();
    if (!full) return pump();
    to_read.clear();  // The full read covers them.
    ++full_reads;
    spawn(client.io(), "tree_cache", [self = shared_from_this(), mine = epoch] {
        return self->begin_full(mine);
    });
}

Task<void> TreeCache::State::resume(std::uint64_t mine) {
    const auto self = shared_from_this();
    const auto now = co_await client.exists(root);
    if (!current(mine)) co_return;
    if (!now && now.error() != Errc::no_node) co_return give_up(now.error());
    // Another root means another ensemble, whose zxids say nothing about this one.
    const bool is_same = now && now->czxid == root_stat.czxid && now->ctime == root_stat.ctime;
    auto seen = reported;
    while (is_same) {
        const auto missed = co_await client.resume_watch(root, seen);
        if (!current(mine)) co_return;
        if (!missed) co_return give_up(missed.error());
        if (!missed.value()) break;
        for (const auto& change : missed.value()->changes) on_event(change);
        if (missed.value()->is_all) co_return end();
        seen = missed.value()->through;
    }
    due = Due::everything;
    in_round = false;
    const auto longest = spread_per_znode * static_cast<std::int64_t>(known.size());
    put_off(std::chrono::microseconds(random() % static_cast<std::uint64_t>(longest.count() + 1)));
    begin_soon();
}

// Does what is due only after this delay. Dirty paths are read meanwhile.
void TreeCache::State::put_off(std::chrono::microseconds delay) {
    is_put_off = true;
    retry.expires_after(delay);
    retry.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (!self || cancelled || self->stopped) return;
        self->is_put_off = false;
        self->begin_soon();
    });
}

Task<void> TreeCache::State::begin_full(std::uint64_t mine) {
    const auto self = shared_from_this();
    const auto watched = co_await client.add_watch(root, WatchMode::persistent_recursive);
    if (!current(mine)) co_return;
    if (!watched) co_return give_up(watched.error());
    begun_at = client.last_zxid();  // A new session had seen none before.
    while (true) {
        const auto children = co_await client.get_children(root);
        if (!current(mine)) co_return;
        if (children) {
            root_stat = children->stat;
            note(root_stat.pzxid);
            take_children(root, children->names);
            co_return pump();
        }
        if (children.error() != Errc::no_node) co_return give_up(children.error());
        const auto made = co_await client.ensure_path(root);
        if (!current(mine)) co_return;
        if (!made) co_return give_up(made.error());
    }
}

// Keeps several batches in flight. Parents are read before their children are listed.
void TreeCache::State::pump() {
    while (in_flight < batches_in_flight_max && !(to_read.empty() && to_list.empty())) {
        const bool reads = !to_read.empty();
        auto& queue = reads ? to_read : to_list;
        const auto size = std::min(batch_paths, queue.size());
        const auto last = queue.begin() + static_cast<std::ptrdiff_t>(size);
        std::vector<std::string> paths(std::move_iterator(queue.begin()), std::move_iterator(last));
        queue.erase(queue.begin(), last);
        ++in_flight;
        spawn(client.io(),
              "tree_cache",
              [self = shared_from_this(), reads, mine = epoch, paths = std::move(paths)]() mutable {
                  return reads ? self->read_data(mine, std::move(paths))
                               : self->list(mine, std::move(paths));
              });
    }
    if (in_flight == 0) end();
}

Task<void> TreeCache::State::read_data(std::uint64_t mine, std::vector<std::string> paths) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    auto found = co_await client.get_data_of(paths);
    if (!current(mine)) co_return;
    if (!found) co_return give_up(found.error());
    --in_flight;
    const auto zxid = client.last_zxid();
    for (std::size_t i = 0; i < paths.size(); ++i) {
        take(paths[i], std::move((*found)[i]), zxid);
        if (!current(mine)) co_return;
    }
    pump();
}

Task<void> TreeCache::State::list(std::uint64_t mine, std::vector<std::string> paths) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    const auto found = co_await client.get_children_of(paths);
    if (!current(mine)) co_return;
    if (!found) co_return give_up(found.error());
    --in_flight;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        const auto& names = (*found)[i];
        // If the znode is gone by now, its children were removed first: nothing to list.
        if (names) take_children(paths[i], *names);
    }
    pump();
}

void TreeCache::State::end() {
    if (full) sweep();
    if (stopped) return;
    batch_paths = std::min(batch_paths * 2, batch_paths_max);
    synced = synced || full;
    in_round = false;
    // With events pending, only paths that were dirty when the round began have surely been
    // reported.
    const auto newest = idle() ? client.last_zxid() : begun_at;
    told = std::max(told, newest);
    if (due == Due::nothing) reported = newest;
    if (callbacks.settled) callbacks.settled(told);
    if (stopped) return;
    wake_waiters();
    if (!idle()) begin_soon();
}

// Discards all reads in flight. What they would have found is asked for again.
void TreeCache::State::drop_round() {
    ++epoch;
    in_round = false;
    due = synced ? Due::changes : Due::everything;
    is_put_off = false;
    in_flight = 0;
    to_read.clear();
    to_list.clear();
    dirty.clear();
    dirty_set.clear();
    bereaved.clear();
}

void TreeCache::State::give_up(const Error& error) {
    drop_round();
    if (!connected) return;
    if (error == Errc::throttled_op && batch_paths > 1) {
        ask_for_less();
        return begin_soon();
    }
    logger("coord.recipe").warn("tree cannot be read root={} error={}", root, error.message());
    put_off(retry_after);
}

// ---- results of reads

void TreeCache::State::take(const std::string& path, Result<ZnodeData> found, Zxid zxid) {
    if (path == root) {
        if (found) note(found->stat.pzxid);
        return;
    }
    const auto before = known.find(path);
    if (!found) {
        // A znode that we may not read (no_auth) does not exist for us.
        if (before == known.end()) return;
        known.erase(before);
        if (callbacks.removed) callbacks.removed(path, zxid);
        return;
    }
    const auto& stat = found->stat;
    note(level(path) < depth ? std::max(stat.mzxid, stat.pzxid) : stat.mzxid);
    if (full && level(path) < depth && stat.num_children > 0) to_list.push_back(path);
    const bool news = before == known.end() || before->second.czxid != stat.czxid ||
                      before->second.mzxid != stat.mzxid;
    known[path] = {stat.czxid, stat.mzxid, full_reads};
    if (news && callbacks.put) callbacks.put({path, std::move(found->data), stat});
}

void TreeCache::State::take_children(const std::string& path,
                                     const std::vector<std::string>& names) {
    for (const auto& name : names) to_read.push_back((path == "/" ? "" : path) + "/" + name);
}

// Znodes that a full read did not find are gone. Children are reported before their parents.
void TreeCache::State::sweep() {
    std::vector<std::string> gone;
    for (const auto& [path, znode] : known) {
        if (znode.seen != full_reads) gone.push_back(path);
    }
    const auto zxid = client.last_zxid();
    for (auto path = gone.rbegin(); path != gone.rend() && !stopped; ++path) {
        known.erase(*path);
        if (callbacks.removed) callbacks.removed(*path, zxid);
    }
}

// ---- read your writes

Task<Result<void>> TreeCache::State::reached(Zxid zxid, std::chrono::milliseconds patience) {
    const auto self = shared_from_this();
    if (idle()) reported = client.last_zxid();
    if (reported >= zxid) co_return Result<void>();
    const auto waiter = std::make_shared<Waiter>(client.io(), zxid, patience);
    waiters.push_back(waiter);
    // The write may be from another client: our server may not have it yet, or no event may report
    // it.
    if (client.last_zxid() < zxid) {
        spawn(client.io(), "tree_cache", [self] { return self->catch_up(); });
    }
    const auto is_reached = co_await waiter->reached.wait();
    waiters.remove(waiter);
    if (!is_reached) co_return Errc::operation_timeout;
    co_return Result<void>();
}

Task<void> TreeCache::State::catch_up() {
    const auto self = shared_from_this();
    if (stopped) co_return;
    const auto synced_up = co_await client.sync(root);
    if (stopped || !synced_up || !idle()) co_return;
    reported = client.last_zxid();
    wake_waiters();
}

void TreeCache::State::wake_waiters() {
    for (const auto& waiter : waiters) {
        if (waiter->zxid <= reported) waiter->reached.set(true);
    }
}

// ---- TreeCache

TreeCache::TreeCache(Client& client,
                     std::string root,
                     std::size_t depth,
                     TreeCacheCallbacks callbacks,
                     Following /*following*/)
    : state_(std::make_shared<State>(client, std::move(root), depth, std::move(callbacks))) {}

TreeCache::~TreeCache() { stop(); }
void TreeCache::start() { state_->start(); }
void TreeCache::stop() { state_->stop(); }
bool TreeCache::synced() const { return state_->synced; }
bool TreeCache::idle() const { return state_->idle(); }
Zxid TreeCache::changed_at() const { return state_->changed_at; }
std::size_t TreeCache::size() const { return state_->known.size(); }

Task<Result<void>> TreeCache::reached(Zxid zxid, std::chrono::milliseconds patience) {
    return state_->reached(zxid, patience);
}

}  // namespace coord
