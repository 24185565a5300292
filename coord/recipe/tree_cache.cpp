#include "coord/recipe/tree_cache.hpp"

#include "coord/proto/path.hpp"
#include "coord/recipe/tree_cache_state.hpp"

#include <cassert>
#include <tuple>

namespace coord {
namespace {

// Without a feed, all agents list the root for each new child, within this time for each name.
constexpr std::chrono::microseconds spread_per_name{100};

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
    // Two topics may have the same znode, so its position alone does not tell which change is the last.
    sort_by([&](const FeedChange& change) {
        return std::pair(subject(change), -static_cast<std::int64_t>(change.zxid));
    });
    const auto is_same = [&](const auto& one, const auto& other) {
        return subject(one) == subject(other);
    };
    changes.erase(std::unique(changes.begin(), changes.end(), is_same), changes.end());
    sort_by(rank);
}

}  // namespace

FeedScope TreeCache::State::scope_of(Following following) {
    if (following == Following::everything) return FeedScope::everything;
    return following == Following::chosen_and_names ? FeedScope::chosen_and_names
                                                    : FeedScope::chosen;
}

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
    if (auto* const screen = client.screen()) {
        on_release = std::make_shared<const EntryScreen::Release>(
            [this](const std::string& path) { read_again(path); });
        screen->on_release(on_release);
    }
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
    if ((!was_read || has_prefixes()) && connected) {
        has_news = true;
        begin_soon();
    }
    if (!chosen.can_exist(name)) return;
    subscription.drop(name);
    for (const auto& path : unseen_of(name, walks + 1)) {
        if (is_followed(path)) continue;
        known.erase(path);
        if (has_prefixes() && callbacks.removed) callbacks.removed(path, client.last_zxid());
    }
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
    return following == Following::everything || chosen.covers(child_of(path));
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

void TreeCache::State::take_chosen(const std::vector<std::string>& children) {
    for (const auto& child : children) {
        if (const auto start = prefix_in(child))
            pages_to_list.push_back({std::string(*start)});
        else
            to_read.push_back(prefix + child);
    }
    // Each listing would bring all names.
    if (pages_to_list.size() > 1 && !subscription.lists_by_prefix())
        pages_to_list = {{.is_for_all_chosen = true}};
}

void TreeCache::State::put(const CachedZnode& znode) {
    const auto before = known.put(znode.path, {znode.stat.czxid, znode.stat.mzxid, walks});
    const bool news =
        !before || before->czxid != znode.stat.czxid || before->mzxid != znode.stat.mzxid;
    if (!news || !callbacks.put) return;
    if (auto* const screen = client.screen()) return screen_and_put(*screen, znode);
    callbacks.put(znode);
}

void TreeCache::State::screen_and_put(EntryScreen& screen, const CachedZnode& znode) const {
    using Verdict = EntryScreen::Verdict;
    const auto verdict = screen.begin_entry(znode.path, znode.data, znode.stat);
    if (verdict == Verdict::read)
        callbacks.put(znode);
    else
        callbacks.put({znode.path, "{ in quarantine", znode.stat, true, verdict == Verdict::wait});
    screen.end_entry();
}

void TreeCache::State::read_again(const std::string& path) {
    if (stopped || !known.find(path)) return;
    known.put(path, {Zxid{}, Zxid{}, walks});
    on_event({EventType::node_data_changed, KeeperState::sync_connected, path});
}

void TreeCache::State::remove(std::string_view path, Zxid zxid) {
    if (!known.erase(path)) return;
    if (auto* const screen = client.screen()) screen->removed(path);
    if (callbacks.removed) callbacks.removed(path, zxid);
}

void TreeCache::State::name(std::string_view path, bool exists) const {
    if (names_listed && !stopped && callbacks.named) callbacks.named(child_of(path), exists);
}

std::vector<std::string> TreeCache::State::unseen(const std::string& top,
                                                  std::uint64_t walk) const {
    std::vector<std::string> paths;
    if (const auto itself = known.find(top); itself && itself->seen < walk) paths.push_back(top);
    known.each(top == "/" ? top : top + '/', [&](const std::string& path, const Known& znode) {
        if (znode.seen < walk) paths.push_back(path);
        return true;
    });
    return paths;
}

std::vector<std::string> TreeCache::State::unseen_of(const std::string& child,
                                                     std::uint64_t walk) const {
    const auto start = prefix_in(child);
    if (!start) return unseen(prefix + child, walk);
    std::vector<std::string> paths;
    known.each(prefix + std::string(*start), [&](const std::string& path, const Known& znode) {
        if (znode.seen < walk) paths.push_back(path);
        return true;
    });
    return paths;
}

// Znodes that the walk did not find are gone. Children are reported before their parents.
void TreeCache::State::sweep(const std::vector<std::string>& gone) {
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
    const auto place = waiters.insert(waiters.end(), waiter);
    if (must_list()) begin_soon();
    // The write may be from another client: our server may not have it yet, or no event may report
    // it.
    if (client.last_zxid() < zxid) {
        spawn(client.io(), "tree_cache", [self] { return self->catch_up(); });
    }
    const auto is_reached = co_await waiter->reached.wait();
    waiters.erase(place);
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
void TreeCache::take_forbidden_root_as_empty() { state_->may_be_forbidden = true; }
void TreeCache::take_missing_root_as_empty() { state_->may_be_missing = true; }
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
