#pragma once
// What a TreeCache knows and still has to read. Only the sources of TreeCache include this.
//
// Fed by:  the server's events and feeds (tree_cache.cpp), and reads (tree_cache_rounds.cpp).
// Thread:  the client's.
//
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

#include "coord/base/awaited.hpp"
#include "coord/base/compact_map.hpp"
#include "coord/base/fault.hpp"
#include "coord/client/entry_screen.hpp"
#include "coord/client/subscription.hpp"
#include "coord/recipe/chosen_children.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <deque>
#include <list>
#include <random>
#include <unordered_set>
#include <utility>
#include <vector>

namespace coord {

struct TreeCache::State : std::enable_shared_from_this<TreeCache::State> {
    static constexpr std::size_t batch_paths_max = 128;  // in one multiRead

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
    struct Page {  // of the root's children
        std::string prefix = {};
        std::string after = {};
        bool is_for_all_chosen = false;
    };
    struct Waiter {
        Waiter(boost::asio::io_context& io, Zxid wanted, std::chrono::milliseconds patience)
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
          subscription(owner, root, depth, scope_of(which), has_prefixes()),
          chosen(has_prefixes()),
          retry(owner.io()),
          listing_timer(owner.io()) {}

    static FeedScope scope_of(Following following);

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
    void take_names(std::vector<std::string> names);
    void put_off(std::chrono::microseconds delay);
    [[nodiscard]] std::chrono::microseconds spread(std::chrono::microseconds each,
                                                   std::size_t count);
    void pump();
    Task<void> read_data(std::uint64_t mine, std::vector<std::string> paths);
    Task<void> list(std::uint64_t mine, std::vector<std::string> paths);
    Task<void> list_page(std::uint64_t mine, Page page);
    void end();
    void end_chosen();
    void drop_round();
    void give_up(const Error& error);
    void ask_for_less() { batch_paths = std::max<std::size_t>(1, batch_paths / 2); }
    [[nodiscard]] bool current(std::uint64_t mine) const { return mine == epoch && !stopped; }

    // Results of a read.
    void take(const std::string& path, Result<ZnodeData> found, Zxid zxid);
    void take_children(const std::string& path, const std::vector<std::string>& names);
    void take_chosen(const std::vector<std::string>& children);
    void put(const CachedZnode& znode);
    void screen_and_put(EntryScreen& screen, const CachedZnode& znode) const;
    void read_again(const std::string& path);
    void remove(std::string_view path, Zxid zxid);
    void name(std::string_view path, bool exists) const;
    void note(Zxid zxid) { changed_at = std::max(changed_at, zxid); }
    void sweep(const std::vector<std::string>& gone);

    Task<void> catch_up();
    void note_idle() {
        if (idle()) reported = client.last_zxid();
    }
    void wake_waiters();

    [[nodiscard]] std::size_t level(std::string_view path) const;
    [[nodiscard]] std::string_view child_of(std::string_view path) const;
    [[nodiscard]] bool is_followed(std::string_view path) const;
    // Returns the known znodes at and below `top` that no walk has seen since this one, in order.
    [[nodiscard]] std::vector<std::string> unseen(const std::string& top, std::uint64_t walk) const;
    // The same for a chosen child or prefix.
    [[nodiscard]] std::vector<std::string> unseen_of(const std::string& child,
                                                     std::uint64_t walk) const;
    [[nodiscard]] bool has_prefixes() const { return following == Following::chosen_by_prefix; }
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
    std::shared_ptr<const EntryScreen::Release> on_release;

    bool connected = false;
    bool is_subscribed = false;
    bool stopped = false;
    bool synced = false;
    CompactMap<Known> known;  // by path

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
    std::deque<Page> pages_to_list;
    std::deque<std::string> dirty;
    std::unordered_set<std::string> dirty_set;
    // Paths that lost a child: the parent's stat has the zxid.
    std::unordered_set<std::string> bereaved;
    boost::asio::steady_timer retry;
    boost::asio::steady_timer listing_timer;
    std::minstd_rand random{std::random_device{}()};
    std::list<std::shared_ptr<Waiter>> waiters;
    bool may_be_forbidden = false;  // the root
    bool may_be_missing = false;
    Fault forbidden{"coord.recipe", "tree_forbidden", Severity::problem};
};

}  // namespace coord
