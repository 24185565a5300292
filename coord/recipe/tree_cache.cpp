#include "coord/recipe/tree_cache.hpp"

#include "coord/base/awaited.hpp"
#include "coord/base/log.hpp"
#include "coord/client/subscription.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/chosen_children.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cassert>
#include <deque>
#include <list>
#include <random>
#include <tuple>
#include <unordered_set>
#include <utility>
#include <vector>

// Why no change is lost: the subscription begins before the first listing, so every change after
// the listing arrives. The children of a newly created znode need no listing, because they are
// created under the subscription. Changes arrive in one stream with the responses, in the order of
// their zxids.
//
// A feed brings the new values, which are reported at once. A watch event only makes its path
// dirty. Once all paths with an event before a response have been read again, the cache has reported
// everything up to the zxid of that response.
//
// A round is one step: it reads the dirty paths and the newly chosen children, and ends with
// `settled`. Paths that become dirty meanwhile belong to the next round.
//
// After a lost connection or a gap in the feed, our own server tells which znodes have changed
// since; they become dirty. If it has forgotten, or is Apache ZooKeeper, everything is read again. To
// look at the stat of each znode instead would cost Apache ZooKeeper nine times as much CPU time.

namespace coord {
namespace {

namespace asio = boost::asio;

constexpr std::size_t batch_paths_max = 128;  // in one multiRead
constexpr std::size_t batches_in_flight_max = 8;
constexpr std::chrono::seconds retry_after{1};
// All agents may have lost their connection at once. They read again at random moments within this
// time for each znode they know.
constexpr std::chrono::microseconds spread_per_znode{20};
// Without a feed, all agents list the root for each new child, within this time for each name.
constexpr std::chrono::microseconds spread_per_name{100};

FeedScope scope_of(Following following) {
    if (following == Following::everything) return FeedScope::everything;
    return following == Following::chosen ? FeedScope::chosen : FeedScope::chosen_and_names;
}

bool is_name(const FeedChange& change) {
    return change.kind == FeedChange::Kind::named || change.kind == FeedChange::Kind::unnamed;
}

// Keeps the last change of each znode. Names come first, then removals with children before their
// parents, then values with parents before their children.
void put_in_order(std::vector<FeedChange>& changes) {
    if (changes.size() < 2) return;
    const auto subject = [](const FeedChange& change) {
        return std::pair(is_name(change), change.path);
    };
    const auto rank = [](const FeedChange& change) {
        const auto level = std::count(change.path.begin(), change.path.end(), '/');
        const bool is_put = change.kind == FeedChange::Kind::put;
        return std::tuple(!is_name(change), is_put ? level : -level, change.zxid);
    };
    const auto sort_by = [&](auto key) {
        std::stable_sort(changes.begin(), changes.end(), [&](const auto& one, const auto& other) {
            return key(one) < key(other);
        });
    };
    std::reverse(changes.begin(), changes.end());
    sort_by(subject);
    const auto is_same = [&](const auto& one, const auto& other) {
        return subject(one) == subject(other);
    };
    changes.erase(std::unique(changes.begin(), changes.end(), is_same), changes.end());
    sort_by(rank);
}

}  // namespace

struct TreeCache::State : std::enable_shared_from_this<TreeCache::State> {
    struct Known {
        Zxid czxid{};
        Zxid mzxid{};
        std::uint64_t seen = 0;  // the last walk that saw it
    };
    enum class Due {
        nothing,
        changes,     // what happened while there was no connection, or in a gap of the feed
        everything,  // a full read
    };
    // Of the names, without a feed.
    enum class Listing { current, put_off, due };
    struct Waiter {
        Waiter(asio::io_context& io, Zxid wanted, std::chrono::milliseconds patience)
            : zxid(wanted), reached(io, std::chrono::steady_clock::now() + patience) {}
        Zxid zxid;
        std::uint64_t choices = 0;
        Awaited<bool> reached;
    };

    State(Client& owner,
          std::string path,
          std::size_t levels,
          TreeCacheCallbacks functions,
          Following which)
        : client(owner),
          root(std::move(path)),
          prefix(root == "/" ? root : root + "/"),
          depth(levels),
          following(which),
          callbacks(std::move(functions)),
          subscription(owner, root, depth, scope_of(which)),
          retry(owner.io()),
          listing_timer(owner.io()) {}

    void start();
    void stop();
    void follow(std::string_view child);
    void unfollow(std::string_view child);
    Task<Result<void>> reached(Zxid zxid, std::chrono::milliseconds patience);

    void on_state(SessionState state);
    void on_event(const WatcherEvent& event);
    void on_missed(const WatcherEvent& event);
    void on_changes(std::vector<FeedChange> changes);
    void take_change(const FeedChange& change);
    void on_names_changed();

    // Rounds.
    void begin_soon();
    void begin();
    void take_dirty();
    void run(Task<void> (State::*part)(std::uint64_t));
    Task<void> resume(std::uint64_t mine);
    Task<Result<Due>> subscribe_again(std::uint64_t mine);
    Task<Result<Due>> ask_for_missed(std::uint64_t mine);
    Task<void> begin_full(std::uint64_t mine);
    Task<void> begin_chosen(std::uint64_t mine);
    Task<Result<void>> read_root(std::uint64_t mine);
    Task<Result<void>> list_names(std::uint64_t mine);
    void put_off(std::chrono::microseconds delay);
    [[nodiscard]] std::chrono::microseconds spread(std::chrono::microseconds each,
                                                   std::size_t count);
    void pump();
    Task<void> read_data(std::uint64_t mine, std::vector<std::string> paths);
    Task<void> list(std::uint64_t mine, std::vector<std::string> paths);
    void end();
    void end_chosen();
    void drop_round();
    void give_up(const Error& error);
    void ask_for_less() { batch_paths = std::max<std::size_t>(1, batch_paths / 2); }
    [[nodiscard]] bool current(std::uint64_t mine) const { return mine == epoch && !stopped; }

    // Results of a read.
    void take(const std::string& path, Result<ZnodeData> found, Zxid zxid);
    void take_children(const std::string& path, const std::vector<std::string>& names);
    void put(const CachedZnode& znode);
    void remove(std::string_view path, Zxid zxid);
    void name(std::string_view path, bool exists) const;
    void note(Zxid zxid) { changed_at = std::max(changed_at, zxid); }
    void sweep(const std::string& top);

    Task<void> catch_up();
    void note_idle() {
        if (idle()) reported = client.last_zxid();
    }
    void wake_waiters();

    [[nodiscard]] std::size_t level(std::string_view path) const;
    [[nodiscard]] std::string_view child_of(std::string_view path) const;
    [[nodiscard]] bool is_followed(std::string_view path) const;
    [[nodiscard]] auto known_below(const std::string& top) {
        const auto stem = top == "/" ? "" : top;
        return std::pair(known.lower_bound(stem + '/'),
                         known.lower_bound(stem + static_cast<char>('/' + 1)));
    }
    [[nodiscard]] bool has_names() const { return following == Following::chosen_and_names; }
    [[nodiscard]] bool idle() const {
        return connected && !in_round && due == Due::nothing && dirty.empty() && !has_news &&
               !chosen.has_wanted() && listing == Listing::current;
    }
    [[nodiscard]] bool must_list() const {
        return listing == Listing::due || (listing == Listing::put_off && !waiters.empty());
    }
    [[nodiscard]] bool has_chosen_work() const {
        return is_subscribed && (chosen.has_wanted() || must_list());
    }
    [[nodiscard]] bool has_work() const {
        return (synced && (has_news || !dirty.empty() || has_chosen_work())) ||
               (due != Due::nothing && !is_put_off);
    }

    Client& client;
    std::string root;
    std::string prefix;  // of the paths below the root
    std::size_t depth;
    Following following;
    TreeCacheCallbacks callbacks;
    Subscription subscription;

    bool connected = false;
    bool is_subscribed = false;
    bool stopped = false;
    bool synced = false;
    std::map<std::string, Known, std::less<>> known;

    ChosenChildren chosen;
    // Numbers of calls to follow(): all, those that the present round reads, those that are read.
    std::uint64_t choices = 0;
    std::uint64_t choices_in_round = 0;
    std::uint64_t choices_read = 0;
    std::optional<std::size_t> names_listed;  // how many there were the last time
    Listing listing = Listing::current;

    std::uint64_t epoch = 0;  // reads started in an earlier one are ignored
    bool begin_posted = false;
    bool in_round = false;
    bool full = false;         // this round is a full read
    bool is_complete = false;  // this round leaves out nothing that happened before `begun_at`
    bool has_news = false;     // `settled` is owed
    Due due = Due::everything;
    bool is_put_off = false;  // `due` waits for the timer; dirty paths do not
    std::uint64_t walks = 0;  // full reads, and first reads of chosen children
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
    // Paths that lost a child: the parent's stat has the zxid.
    std::unordered_set<std::string> bereaved;
    asio::steady_timer retry;
    asio::steady_timer listing_timer;
    std::minstd_rand random{std::random_device{}()};
    std::list<std::shared_ptr<Waiter>> waiters;
};

void TreeCache::State::start() {
    client.on_state([weak = weak_from_this()](SessionState state) {
        if (const auto self = weak.lock()) self->on_state(state);
    });
    client.on_event([weak = weak_from_this()](const WatcherEvent& event) {
        const auto self = weak.lock();
        if (self && !self->subscription.is_fed()) self->on_event(event);
    });
    subscription.start([weak = weak_from_this()](std::vector<FeedChange> changes) {
        if (const auto self = weak.lock()) self->on_changes(std::move(changes));
    });
    if (client.state() == SessionState::connected) on_state(SessionState::connected);
}

void TreeCache::State::stop() {
    stopped = true;
    subscription.close();
    retry.cancel();
    listing_timer.cancel();
    for (const auto& waiter : waiters) waiter->reached.give_up();
}

void TreeCache::State::follow(std::string_view child) {
    assert(following != Following::everything);
    note_idle();
    if (!chosen.choose(child)) return;
    ++choices;
    begin_soon();
}

void TreeCache::State::unfollow(std::string_view child) {
    const bool was_read = chosen.is_read(child);
    const std::string name(child);  // `child` may point into something that is erased here
    if (!chosen.drop(name) || stopped) return;
    // Somebody may wait for the step in which it would have been read.
    if (!was_read && connected) {
        has_news = true;
        begin_soon();
    }
    if (!ChosenChildren::can_exist(name)) return;
    subscription.drop(name);
    const auto [first, last] = known_below(prefix + name);
    known.erase(first, last);
    known.erase(prefix + name);
}

// ---- what the server tells

void TreeCache::State::on_state(SessionState state) {
    if (stopped) return;
    note_idle();
    connected = state == SessionState::connected;
    // The response may have exceeded a limit of the client or the server: ask for less.
    if (in_round) ask_for_less();
    drop_round();
    if (connected) begin_soon();
}

void TreeCache::State::on_event(const WatcherEvent& event) {
    if (stopped) return;
    note_idle();
    const bool removed = event.type == EventType::node_deleted;
    if (event.path == root && removed) {
        due = Due::everything;
        return begin_soon();
    }
    if (event.type == EventType::node_children_changed) {
        if (event.path == root && has_names()) on_names_changed();
        return;
    }
    if (event.type == EventType::none || !is_followed(event.path)) return;
    if (dirty_set.insert(event.path).second) dirty.push_back(event.path);
    if (removed) bereaved.emplace(parent_path(event.path));
    begin_soon();
}

void TreeCache::State::on_missed(const WatcherEvent& event) {
    const bool is_about_name = level(event.path) == 1 && event.type != EventType::node_data_changed;
    if (is_about_name && has_names() && subscription.is_fed()) {
        name(event.path, event.type == EventType::node_created);
        bereaved.insert(root);
    }
    on_event(event);
}

void TreeCache::State::on_changes(std::vector<FeedChange> changes) {
    note_idle();
    put_in_order(changes);
    for (const auto& change : changes) {
        if (stopped) return;
        take_change(change);
    }
    if (has_work()) begin_soon();
}

void TreeCache::State::take_change(const FeedChange& change) {
    using Kind = FeedChange::Kind;
    if (change.kind == Kind::gap) {
        due = std::max(due, Due::changes);
        return;
    }
    if (change.kind == Kind::removed && change.path == root) due = Due::everything;
    if (is_name(change) ? level(change.path) != 1 : !is_followed(change.path)) return;
    has_news = true;
    note(change.zxid);
    if (is_name(change)) return name(change.path, change.kind == Kind::named);
    if (change.kind == Kind::removed) return remove(change.path, change.zxid);
    put({std::string(change.path), std::string(change.data), change.stat});
}

void TreeCache::State::on_names_changed() {
    if (listing != Listing::current) return;
    listing = Listing::put_off;
    listing_timer.expires_after(spread(spread_per_name, names_listed.value_or(0)));
    listing_timer.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (!self || cancelled || self->stopped || self->listing != Listing::put_off) return;
        self->listing = Listing::due;
        self->begin_soon();
    });
    if (must_list()) begin_soon();
}

// 1 for the root's children; 0 for the root and for paths outside it.
std::size_t TreeCache::State::level(std::string_view path) const {
    if (!path.starts_with(prefix) || path.size() == prefix.size()) return 0;
    path.remove_prefix(prefix.size());
    return 1 + static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
}

// Returns the name of the root's child that has this path in its subtree.
std::string_view TreeCache::State::child_of(std::string_view path) const {
    path.remove_prefix(prefix.size());
    return path.substr(0, path.find('/'));
}

bool TreeCache::State::is_followed(std::string_view path) const {
    const auto at = level(path);
    if (at == 0 || at > depth) return false;
    return following == Following::everything || chosen.is_followed(child_of(path));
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
    is_complete = due == Due::nothing && (full || listing == Listing::current);
    if (wanted == Due::changes) return run(&State::resume);
    take_dirty();
    if (full) {
        to_read.clear();  // The full read covers them.
        return run(&State::begin_full);
    }
    if (has_chosen_work()) return run(&State::begin_chosen);
    pump();
}

void TreeCache::State::take_dirty() {
    begun_at = client.last_zxid();
    to_read.swap(dirty);
    for (const auto& path : bereaved) {
        if (!dirty_set.contains(path)) to_read.push_back(path);
    }
    bereaved.clear();
    dirty_set.clear();
}

void TreeCache::State::run(Task<void> (State::*part)(std::uint64_t)) {
    spawn(client.io(), "tree_cache", [self = shared_from_this(), part, mine = epoch] {
        return ((*self).*part)(mine);
    });
}

Task<void> TreeCache::State::resume(std::uint64_t mine) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    Result<Due> needed = Due::changes;
    if (!is_subscribed) needed = co_await subscribe_again(mine);
    if (current(mine) && needed && *needed == Due::changes) needed = co_await ask_for_missed(mine);
    if (!current(mine)) co_return;
    if (!needed) co_return give_up(needed.error());
    if (*needed == Due::everything) {
        due = Due::everything;
        in_round = false;
        put_off(spread(spread_per_znode, known.size() + names_listed.value_or(0)));
        co_return begin_soon();
    }
    if (has_names() && !subscription.is_fed()) {
        // If the names have changed, that event precedes the response to this read.
        bereaved.insert(root);
        is_complete = false;
    }
    take_dirty();
    pump();
}

// Returns what must be read. Another root means another ensemble, whose zxids say nothing about ours.
Task<Result<TreeCache::State::Due>> TreeCache::State::subscribe_again(std::uint64_t mine) {
    const auto now = co_await client.exists(root);
    if (!now && now.error() != Errc::no_node) co_return now.error();
    const bool is_same = now && now->czxid == root_stat.czxid && now->ctime == root_stat.ctime;
    if (!is_same || !current(mine)) co_return Due::everything;
    const auto children = chosen.followed();
    const auto opened = co_await subscription.open(children);
    if (!opened) co_return opened.error();
    if (current(mine)) is_subscribed = true;
    co_return Due::changes;
}

// Returns what must be read: everything, if the server does not know what has changed.
Task<Result<TreeCache::State::Due>> TreeCache::State::ask_for_missed(std::uint64_t mine) {
    for (auto seen = reported; current(mine);) {
        const auto missed = co_await subscription.missed(seen);
        if (!missed) co_return missed.error();
        if (!missed.value() || !current(mine)) break;
        for (const auto& change : missed.value()->changes) on_missed(change);
        if (missed.value()->is_all) co_return Due::changes;
        seen = missed.value()->through;
    }
    co_return Due::everything;
}

Task<void> TreeCache::State::begin_full(std::uint64_t mine) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    chosen.begin_reading();
    choices_in_round = choices;
    const auto children = chosen.followed();
    const auto opened = co_await subscription.open(children);
    if (!current(mine)) co_return;
    if (!opened) co_return give_up(opened.error());
    is_subscribed = true;
    ++walks;
    begun_at = client.last_zxid();  // A new session had seen none before.
    take_children(root, children);
    auto done = co_await read_root(mine);
    while (current(mine) && !done && done.error() == Errc::no_node) {
        done = co_await client.ensure_path(root);
        if (current(mine) && done) done = co_await read_root(mine);
    }
    if (!current(mine)) co_return;
    if (!done) co_return give_up(done.error());
    pump();
}

Task<Result<void>> TreeCache::State::read_root(std::uint64_t mine) {
    if (following == Following::everything) {
        const auto children = co_await client.get_children(root);
        if (!children) co_return children.error();
        if (!current(mine)) co_return Result<void>();
        root_stat = children->stat;
        note(root_stat.pzxid);
        take_children(root, children->names);
        co_return Result<void>();
    }
    const auto stat = co_await client.exists(root);
    if (!stat) co_return stat.error();
    if (!current(mine)) co_return Result<void>();
    root_stat = *stat;
    if (!has_names()) co_return Result<void>();
    note(root_stat.pzxid);
    co_return co_await list_names(mine);
}

Task<Result<void>> TreeCache::State::list_names(std::uint64_t mine) {
    std::vector<std::string> names;
    if (subscription.is_fed()) {
        // Our server lets other clients pass between multiReads.
        std::vector<std::string> paths(1, root);
        auto found = co_await client.get_children_of(std::move(paths));
        if (!found) co_return found.error();
        if (!found->front()) co_return found->front().error();
        names = std::move(*found->front());
    } else {
        auto found = co_await client.get_children(root, true);
        if (!found) co_return found.error();
        if (current(mine)) note(found->stat.pzxid);
        names = std::move(found->names);
    }
    if (!current(mine)) co_return Result<void>();
    listing = Listing::current;
    names_listed = names.size();
    if (callbacks.listed) callbacks.listed(std::move(names));
    co_return Result<void>();
}

Task<void> TreeCache::State::begin_chosen(std::uint64_t mine) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    const auto children = chosen.begin_reading();
    choices_in_round = choices;
    Result<void> done;
    if (!children.empty()) done = co_await subscription.add(children);
    if (!current(mine)) co_return;
    ++walks;
    take_children(root, children);
    if (done && must_list()) {
        is_complete = due == Due::nothing;
        done = co_await list_names(mine);
        if (!current(mine)) co_return;
    }
    if (!done) co_return give_up(done.error());
    pump();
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

std::chrono::microseconds TreeCache::State::spread(std::chrono::microseconds each,
                                                   std::size_t count) {
    const auto longest = each.count() * static_cast<std::int64_t>(count);
    return std::chrono::microseconds(
        std::uniform_int_distribution<std::int64_t>(0, longest)(random));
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
    if (full) sweep(root);
    end_chosen();
    if (stopped) return;
    batch_paths = std::min(batch_paths * 2, batch_paths_max);
    synced = synced || full;
    in_round = false;
    has_news = false;
    // With events pending, only paths that were dirty when the round began have surely been
    // reported.
    const bool has_all = dirty.empty() && due == Due::nothing;
    told = std::max(told, has_all ? client.last_zxid() : begun_at);
    if (has_all && listing == Listing::current) {
        reported = client.last_zxid();
    } else if (is_complete && due != Due::everything) {
        reported = begun_at;
    }
    if (callbacks.settled) callbacks.settled(told);
    if (stopped) return;
    wake_waiters();
    if (has_work()) begin_soon();
}

void TreeCache::State::end_chosen() {
    for (const auto& child : chosen.end_reading()) {
        // An earlier attempt may have reported znodes that are gone now.
        if (!full && ChosenChildren::can_exist(child)) sweep(prefix + child);
        if (!stopped && chosen.is_read(child) && callbacks.has_read) callbacks.has_read(child);
    }
    choices_read = chosen.has_wanted() ? std::max(choices_read, choices_in_round) : choices;
}

// Discards all reads in flight. Their znodes are read again.
void TreeCache::State::drop_round() {
    ++epoch;
    in_round = false;
    is_subscribed = false;
    has_news = false;
    due = synced ? Due::changes : Due::everything;
    is_put_off = false;
    listing = Listing::current;
    chosen.abandon_reading();
    choices_in_round = choices_read;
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
    if (path == root && found) note(found->stat.pzxid);
    if (!is_followed(path)) return;
    // A znode that we cannot read (no_auth) does not exist for us.
    if (!found) return remove(path, zxid);
    const auto& stat = found->stat;
    const bool is_inner = level(path) < depth;
    note(is_inner ? std::max(stat.mzxid, stat.pzxid) : stat.mzxid);
    if (is_inner && stat.num_children > 0 && (full || chosen.is_reading(child_of(path))))
        to_list.push_back(path);
    put({path, std::move(found->data), stat});
}

void TreeCache::State::take_children(const std::string& path,
                                     const std::vector<std::string>& names) {
    for (const auto& name : names) to_read.push_back((path == "/" ? "" : path) + "/" + name);
}

void TreeCache::State::put(const CachedZnode& znode) {
    const auto [entry, is_new] = known.try_emplace(znode.path);
    const auto before = std::exchange(entry->second, {znode.stat.czxid, znode.stat.mzxid, walks});
    const bool news =
        is_new || before.czxid != znode.stat.czxid || before.mzxid != znode.stat.mzxid;
    if (news && callbacks.put) callbacks.put(znode);
}

void TreeCache::State::remove(std::string_view path, Zxid zxid) {
    const auto entry = known.find(path);
    if (entry == known.end()) return;
    known.erase(entry);
    if (callbacks.removed) callbacks.removed(path, zxid);
}

void TreeCache::State::name(std::string_view path, bool exists) const {
    if (names_listed && !stopped && callbacks.named) callbacks.named(child_of(path), exists);
}

// Znodes that the walk did not find are gone. Children are reported before their parents.
void TreeCache::State::sweep(const std::string& top) {
    std::vector<std::string> gone;
    const auto itself = known.find(top);
    if (itself != known.end() && itself->second.seen != walks) gone.push_back(top);
    for (auto [at, last] = known_below(top); at != last; ++at) {
        if (at->second.seen != walks) gone.push_back(at->first);
    }
    const auto zxid = client.last_zxid();
    for (auto path = gone.rbegin(); path != gone.rend() && !stopped; ++path) remove(*path, zxid);
}

// ---- read your writes

Task<Result<void>> TreeCache::State::reached(Zxid zxid, std::chrono::milliseconds patience) {
    const auto self = shared_from_this();
    note_idle();
    if (reported >= zxid && choices_read == choices) co_return Result<void>();
    const auto waiter = std::make_shared<Waiter>(client.io(), zxid, patience);
    waiter->choices = choices;
    waiters.push_back(waiter);
    if (must_list()) begin_soon();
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
        if (waiter->zxid <= reported && waiter->choices <= choices_read) waiter->reached.set(true);
    }
}

// ---- TreeCache

TreeCache::TreeCache(Client& client,
                     std::string root,
                     std::size_t depth,
                     TreeCacheCallbacks callbacks,
                     Following following)
    : state_(std::make_shared<State>(
          client, std::move(root), depth, std::move(callbacks), following)) {}

TreeCache::~TreeCache() { stop(); }
void TreeCache::start() { state_->start(); }
void TreeCache::stop() { state_->stop(); }
void TreeCache::follow(std::string_view child) { state_->follow(child); }
void TreeCache::unfollow(std::string_view child) { state_->unfollow(child); }
bool TreeCache::synced() const { return state_->synced; }
bool TreeCache::idle() const { return state_->idle(); }
Zxid TreeCache::changed_at() const { return state_->changed_at; }
std::size_t TreeCache::size() const { return state_->known.size(); }

Task<Result<void>> TreeCache::reached(Zxid zxid, std::chrono::milliseconds patience) {
    return state_->reached(zxid, patience);
}

}  // namespace coord
