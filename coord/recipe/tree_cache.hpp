#pragma once
// A local copy of a subtree: reports every znode below a root, or below chosen children of it, and
// every change to them.
//
// Fed by:  a Subscription, with changes and their values from our own server, or with watch events
//          from others; the Client's reads.
// Read by: Mirror, Catalog and others, through the callbacks.
// Thread:  agent, like the Client.
// Holds:   the states of one znode are reported in order. No change is lost while disconnected: the
//          next full read reports what changed, and what was removed. The zxid passed to `settled`
//          never goes back.
// Fails:   never. Failed reads are retried after the next connect, or after a second. The ensemble
//          must be ZooKeeper 3.6 or newer. No other watch may be set on the root or on a chosen
//          child through the same Client: up to 3.8, the server keeps only the last one.

#include "coord/client/client.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct CachedZnode {
    std::string path;
    std::string data;
    Stat stat;
    // The client's EntryScreen keeps its content back. `data` is then malformed for every reader.
    bool is_withheld = false;
    bool comes_soon = false;  // with `is_withheld`: a reader may keep what it knew of the znode
};

enum class Following {
    everything,
    chosen,            // only the children given to follow(), and what is below them
    chosen_and_names,  // those, and the names of all children
    // As `chosen`, with a depth of 1, and a child may be any_with_prefix(). unfollow() reports the
    // children that are no longer followed as removed.
    chosen_by_prefix,
};

struct TreeCacheCallbacks {
    // A znode appeared or its data changed. Not called for the root.
    std::function<void(const CachedZnode&)> put;
    // A znode was removed, at `zxid` or before.
    std::function<void(std::string_view path, Zxid zxid)> removed;
    // All puts and removals since the last call form one consistent step: publish them now. `zxid`
    // is the newest state read so far. First called after a full read.
    std::function<void(Zxid zxid)> settled;
    // With chosen_and_names: all children of the root, in any order. Replaces what was reported
    // before. The cache keeps no copy.
    std::function<void(std::vector<std::string> children)> listed = {};
    // With chosen_and_names: one child came or went. May repeat what is known.
    std::function<void(std::string_view child, bool exists)> named = {};
    // A chosen child and everything below it have been reported, or it does not exist. Called
    // before the `settled` of that step.
    std::function<void(std::string_view child)> has_read = {};
    // A full read has reported all znodes that exist at `zxid`. Those that it has not found follow.
    std::function<void(Zxid zxid)> has_read_all = {};
};

class TreeCache {
public:
    // `depth`: how many levels below the root to follow (1: only its children).
    TreeCache(Client& client,
              std::string root,
              std::size_t depth,
              TreeCacheCallbacks callbacks,
              Following following = Following::everything);
    ~TreeCache();
    TreeCache(const TreeCache&) = delete;
    TreeCache& operator=(const TreeCache&) = delete;

    // Call this before start(). A root that the ensemble forbids to read or create then counts as
    // empty until the next full read. Otherwise nothing is reported, and the read is retried.
    void take_forbidden_root_as_empty();
    // Call this before start(). A missing root then counts as empty, and is not created.
    void take_missing_root_as_empty();
    // Creates the root if it is missing, also later, then sets the watch and reads. May be called
    // before or after Client::start(). The Client must outlive the cache.
    void start();
    void stop();

    // Chooses a child, by its name in the tree. It need not exist, and is never created. May be
    // called before start() and from any callback. idle() is false until it has been read.
    void follow(std::string_view child);
    // Ends the watch on the server. Nothing more is reported for this child, not even removals.
    void unfollow(std::string_view child);

    [[nodiscard]] bool synced() const;
    // True if everything received from the server has been reported.
    [[nodiscard]] bool idle() const;
    // The newest transaction that created, changed or removed a followed znode. While idle() is true,
    // it is the same on every client that follows everything.
    [[nodiscard]] Zxid changed_at() const;
    [[nodiscard]] std::size_t size() const;
    // Completes when everything up to `zxid` has been reported through `settled`, or with
    // operation_timeout after `patience`. Use it to read your own writes. It also waits for the
    // children that were chosen before the call.
    Task<Result<void>> reached(Zxid zxid, std::chrono::milliseconds patience);

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace coord
