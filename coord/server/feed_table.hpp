#pragma once
// The feeds of all clients. Encodes each change that somebody follows, and orders the fan-out.
//
// Fed by:  RequestProcessor: follow requests, every applied command, the output of followers.
// Read by: the fan-out threads, through fan_out::Lanes.
// Thread:  coord.
// Holds:   a change costs the same however many follow it. Once a client has opened a feed, all its
//          output goes through its fan-out thread, in order with the changes.

#include "coord/proto/feed.hpp"
#include "coord/server/conversation.hpp"
#include "coord/server/fan_out_orders.hpp"
#include "coord/server/watch_table.hpp"
#include "coord/tree/state_machine.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace coord {

class FeedTable {
public:
    struct Topic;
    struct Feed {
        std::string root;
        std::size_t depth = 0;
        FeedScope scope{};
        std::unordered_set<Topic*> topics = {};
    };

    explicit FeedTable(fan_out::Lanes lanes);

    [[nodiscard]] bool is_offered() const { return lanes_.count > 0; }

    // Makes the client a follower, if it is none yet. The feed must not exist.
    void open(Conversation& of, const FollowRequest& request);
    // The feed must exist.
    void add(const Conversation& of, FeedId id, std::string_view child);
    void drop(const Conversation& of, FeedId id, std::string_view child);
    void close(const Conversation& of, FeedId id);
    void close_all(const Conversation& of);
    // Call this when a follower has proven further ids.
    void identify(const Conversation& follower);
    // Call this when its socket has been closed.
    void dismiss(Conversation& follower);

    // Call this for each command, after its watch events and before its response.
    void publish(const Outcome& outcome, const StateMachine& state);
    // Call this before anything is added to the empty output of a follower.
    void expect_output(const Conversation& follower) { speaking_.push_back(follower.follower); }
    // Passes on the output of one follower, or of all.
    void pass_output(Conversation& follower, std::optional<Zxid> ping = {});
    void pass_output();
    // Hands this turn's orders to the threads.
    void end_turn();

    [[nodiscard]] Conversation* find(FollowerId id) const;
    [[nodiscard]] const Feed* find(const Conversation& of, FeedId id) const;
    // Returns true if the feed would have reported this event below its root.
    [[nodiscard]] bool covers(const Feed& feed, const Event& event);
    [[nodiscard]] std::vector<Conversation*> followers() const;
    [[nodiscard]] std::size_t follower_count() const { return followers_.size(); }
    [[nodiscard]] std::size_t feed_count(const Conversation& of) const;
    // Each topic of each feed counts as a watch.
    [[nodiscard]] WatchTable::Load load_of(const Conversation& conversation) const;
    [[nodiscard]] std::size_t watch_count() const { return watches_; }

    struct Topic {
        TopicId id{};
        const std::string* path = nullptr;  // the key in places_
        int reach = 0;                      // levels below the path, names_reach or prefix_reach
        std::size_t feeds = 0;
    };

private:
    static constexpr int names_reach = -1;   // only the names of the children
    static constexpr int prefix_reach = -2;  // the siblings whose paths begin with this path

    struct Follower {
        Conversation* conversation = nullptr;
        std::map<FeedId, Feed> feeds = {};
        WatchTable::Load load = {};
    };
    struct Match {
        const Event* event = nullptr;
        const Topic* topic = nullptr;
    };
    struct PathHash {
        using is_transparent = void;
        std::size_t operator()(std::string_view path) const {
            return std::hash<std::string_view>{}(path);
        }
    };

    void join(FollowerId who, FeedId id, std::string_view path, int reach);
    void leave(FollowerId who, FeedId id, Topic& topic);
    [[nodiscard]] Topic* find_topic(std::string_view path, int reach);
    [[nodiscard]] std::vector<Topic*> find_prefix_topics(std::string_view path);
    void match(const Event& event);
    void send(const Match& match, Zxid zxid, const std::shared_ptr<const EncodedChange>& change);
    void order(FollowerId of, fan_out::Order order);

    const fan_out::Lanes lanes_;
    std::vector<fan_out::Orders> orders_;  // of this turn, by lane
    std::unordered_map<FollowerId, Follower> followers_;
    // Topics by path and reach.
    std::unordered_map<std::string, std::map<int, Topic>, PathHash, std::equal_to<>> places_;
    // The number of places by the length of their path. Only such ancestors are looked up.
    std::map<std::size_t, std::size_t> lengths_;
    std::map<std::size_t, std::size_t> prefix_lengths_;  // the same for topics with prefix_reach
    std::vector<FollowerId> speaking_;                   // followers with output
    std::vector<Match> matches_;                         // of one command
    std::size_t watches_ = 0;
    std::uint64_t last_follower_ = 0;
    std::uint64_t last_topic_ = 0;
};

}  // namespace coord
