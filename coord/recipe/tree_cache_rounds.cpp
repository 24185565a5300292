// Reads what a TreeCache lacks, in rounds.
#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/tree_cache_state.hpp"

#include <boost/asio/post.hpp>

namespace coord {
namespace {

namespace asio = boost::asio;

constexpr std::size_t batches_in_flight_max = 8;
constexpr std::chrono::seconds retry_after{1};
// All agents may have lost their connection at once. They read again at random moments within this
// time for each znode they know.
constexpr std::chrono::microseconds spread_per_znode{20};

}  // namespace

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
    const auto is_excused = [this](const Error& error) {
        return may_be_forbidden && error == Errc::no_auth;
    };
    if (!opened && !is_excused(opened.error())) co_return give_up(opened.error());
    is_subscribed = opened.has_value();
    ++walks;
    begun_at = client.last_zxid();  // A new session had seen none before.
    take_chosen(children);
    auto done = co_await read_root(mine);
    if (current(mine) && may_be_missing && !done && done.error() == Errc::no_node) {
        done = Result<void>();
        root_stat = {};
        if (has_names()) take_names({});
    }
    while (current(mine) && !done && done.error() == Errc::no_node) {
        done = co_await client.ensure_path(root);
        if (current(mine) && done) done = co_await read_root(mine);
    }
    if (!current(mine)) co_return;
    if (!done && !is_excused(done.error())) co_return give_up(done.error());
    if (done)
        forbidden.clear();
    else
        forbidden.raise("the ACL of " + root + " forbids reading it, so it counts as empty");
    pump();
}

Task<Result<void>> TreeCache::State::read_root(std::uint64_t mine) {
    if (following == Following::everything) {
        const auto children = co_await client.get_children(root);
        if (!current(mine)) co_return Result<void>();
        if (children) {
            root_stat = children->stat;
            note(root_stat.pzxid);
            take_children(root, children->names);
            co_return Result<void>();
        }
        if (children.error() != Errc::throttled_op) co_return children.error();
        pages_to_list.emplace_back();  // The names do not fit into one response.
    }
    const auto stat = co_await client.exists(root);
    if (!stat) co_return stat.error();
    if (!current(mine)) co_return Result<void>();
    root_stat = *stat;
    if (has_names() || following == Following::everything) note(root_stat.pzxid);
    if (!has_names()) co_return Result<void>();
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
    if (current(mine)) take_names(std::move(names));
    co_return Result<void>();
}

void TreeCache::State::take_names(std::vector<std::string> names) {
    listing = Listing::current;
    names_listed = names.size();
    if (callbacks.listed) callbacks.listed(std::move(names));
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
    take_chosen(children);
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
        if (reads && has_prefixes() && queue.front() != root && !is_followed(queue.front())) {
            queue.pop_front();
            continue;
        }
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
    for (; in_flight < batches_in_flight_max && !pages_to_list.empty(); pages_to_list.pop_front()) {
        ++in_flight;
        spawn(client.io(),
              "tree_cache",
              [self = shared_from_this(), mine = epoch, page = std::move(pages_to_list.front())] {
                  return self->list_page(mine, page);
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

Task<void> TreeCache::State::list_page(std::uint64_t mine, Page page) {
    const auto self = shared_from_this();
    if (!current(mine)) co_return;
    auto found = co_await subscription.list(page.prefix, page.after);
    if (!current(mine)) co_return;
    if (!found && found.error() != Errc::no_node) co_return give_up(found.error());
    --in_flight;
    if (found && page.is_for_all_chosen)
        std::erase_if(found->names, [this](const auto& name) { return !chosen.covers(name); });
    if (found && (!has_prefixes() || page.is_for_all_chosen ||
                  chosen.is_followed(any_with_prefix(page.prefix)))) {
        take_children(root, found->names);
        if (!found->is_last) pages_to_list.push_back({page.prefix, found->names.back()});
    }
    pump();
}

void TreeCache::State::end() {
    if (full && callbacks.has_read_all) callbacks.has_read_all(client.last_zxid());
    if (full) sweep(unseen(root, walks));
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
    auto* const screen = client.screen();
    if (screen != nullptr) screen->begin_step();
    if (callbacks.settled) callbacks.settled(told);
    if (screen != nullptr) screen->end_step();
    if (stopped) return;
    wake_waiters();
    if (has_work()) begin_soon();
}

void TreeCache::State::end_chosen() {
    for (const auto& child : chosen.end_reading()) {
        // An earlier attempt may have reported znodes that are gone now.
        if (!full && chosen.can_exist(child)) sweep(unseen_of(child, walks));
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
    pages_to_list.clear();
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
    if (error == Errc::no_auth)
        forbidden.raise("the ACL of " + root + " forbids reading it", 5 * retry_after);
    else
        logger("coord.recipe").warn("tree cannot be read root={} error={}", root, error.message());
    put_off(retry_after);
}

}  // namespace coord
