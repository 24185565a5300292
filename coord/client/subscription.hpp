#pragma once
// Asks the server for the changes below a root: as a feed if it has feeds, otherwise with watches.
//
// Fed by:  TreeCache, for each connection anew: a subscription ends with its connection.
// Read by: TreeCache. A feed's changes go to `receive`, watch events to Client::on_event.
// Thread:  the Client's.
// Holds:   changes arrive before any response that reflects them, and after all that do not. An
//          operation sends all its requests before it first waits, and needs its arguments no longer.
// Fails:   as the Client's operations.

#include "coord/client/client.hpp"
#include "coord/proto/feed.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

class Subscription {
public:
    // Gets the changes of one frame, oldest first for each znode. They are valid during the call.
    using Receive = std::function<void(std::vector<FeedChange> changes)>;

    // With `has_prefixes`, the chosen children may be any_with_prefix(). A server that cannot choose
    // them sends the changes of all children.
    Subscription(Client& client,
                 std::string root,
                 std::size_t depth,
                 FeedScope scope,
                 bool has_prefixes = false);

    // Call this once, before open().
    void start(Receive receive);
    // Ends a feed. Watches stay until the connection ends, because others may have set them, too.
    void close();

    // True if this connection sends changes with their values.
    [[nodiscard]] bool is_fed() const;

    // Begins on this connection, with these chosen children. Without a feed, the names are left
    // out: list them with a watch.
    Task<Result<void>> open(const std::vector<std::string>& children);
    Task<Result<void>> add(const std::vector<std::string>& children);
    void drop(std::string_view child);
    // Returns the changes after `seen`, or nullopt if the server does not know them. Without a feed,
    // they include children that are not chosen, and an event follows if the names have changed.
    Task<Result<std::optional<MissedChanges>>> missed(Zxid seen);
    // Lists the children whose names begin with `prefix`, and follow `after`.
    Task<Result<PageOfNames>> list(std::string prefix, std::string after);
    // Otherwise the server sends all names for each list().
    [[nodiscard]] bool lists_by_prefix() const { return is_fed() && !is_refused_; }

private:
    // The scope in which the server sends changes on this connection.
    [[nodiscard]] FeedScope scope() const;
    Task<Result<void>> choose(const std::vector<std::string>& children, FollowRequest::Verb first);
    [[nodiscard]] std::string path_of(std::string_view child) const;
    [[nodiscard]] std::vector<std::string> feed_requests(const std::vector<std::string>& children,
                                                         FollowRequest::Verb first) const;
    [[nodiscard]] std::vector<std::string>
    watch_requests(const std::vector<std::string>& children) const;
    Task<Result<void>> send_all(OpCode op, std::vector<std::string> bodies);
    void remove_watches(std::string_view full_path);

    Client& client_;
    std::shared_ptr<ClientSession> session_;
    std::string root_;
    std::string full_root_;  // with the chroot
    std::size_t depth_;
    FeedScope scope_;
    bool has_prefixes_;
    bool is_refused_ = false;     // The server of this connection has not accepted a choice.
    std::optional<FeedId> feed_;  // from start() until close()
};

}  // namespace coord
