#pragma once
// The orders that the coord thread hands to a fan-out thread.
//
// Fed by:  FeedTable, once for each turn of the event loop.
// Read by: FanOut, in the same order.
// Holds:   a batch of orders ends between two transactions, and no Output stands between the changes
//          of one. A follower leaves all its topics before it is dismissed.

#include "coord/proto/feed.hpp"
#include "coord/proto/records.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace coord {

// A connection that has opened a feed. Never 0, and never reused.
enum class FollowerId : std::uint64_t {};
// A part of the tree that somebody follows. Never reused.
enum class TopicId : std::uint64_t {};

// The sending half of a follower's connection.
class Outlet {
public:
    virtual ~Outlet() = default;
    // Returns how much it has taken; 0 if it is full. A broken connection takes everything.
    virtual std::size_t write(std::string_view bytes) = 0;
};

// Shared by all followers and threads; it never changes.
struct EncodedChange {
    using Readers = std::shared_ptr<const std::vector<Acl>>;  // null: everyone

    EncodedChange(const FeedChange& change, Readers readers);
    // Stands for changes that are left out.
    static const std::shared_ptr<const EncodedChange>& gap();

    std::string bytes;
    std::string path;
    bool is_name = false;
    Readers acl;
};

namespace fan_out {

struct Admit {
    FollowerId follower{};
    std::shared_ptr<Outlet> outlet;
};
struct Identify {
    FollowerId follower{};
    std::vector<Id> ids;
};
struct Join {
    FollowerId follower{};
    FeedId feed{};
    TopicId topic{};
};
struct Leave {
    FollowerId follower{};
    FeedId feed{};
    TopicId topic{};
};
struct Publish {
    TopicId topic{};
    Zxid zxid{};
    std::shared_ptr<const EncodedChange> change;
};
// Responses and watch events. All earlier changes are sent before them.
struct Output {
    FollowerId follower{};
    std::string bytes;
    // Set for the response to a ping, which passes the changes of a slow follower. Others learn that
    // their feeds are complete up to here.
    std::optional<Zxid> ping = {};
    std::optional<std::size_t> receipt = {};  // returned once the bytes have been written
};
struct Dismiss {
    FollowerId follower{};
};

using Order = std::variant<Admit, Identify, Join, Leave, Publish, Output, Dismiss>;
using Orders = std::vector<Order>;

// The fan-out threads, as the coord thread sees them.
struct Lanes {
    std::size_t count = 0;  // 0: no feeds are offered
    std::function<void(std::size_t lane, Orders orders)> pass = {};
};

}  // namespace fan_out
}  // namespace coord
