#include "coord/server/feed_table.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace coord {
namespace {

// A receipt wakes the coord thread, so it is asked for only once in so many bytes.
constexpr std::size_t receipt_bytes = std::size_t{16} << 10U;

std::string path_of_child(std::string_view root, std::string_view child) {
    return std::string(root == "/" ? "" : root).append("/").append(child);
}

// `top` is the length of the path of the znode itself, or of an ancestor.
int levels_below(std::string_view path, std::size_t top) {
    if (path.size() == top) return 0;
    const auto rest = path.substr(top == 1 ? 0 : top);
    return static_cast<int>(std::count(rest.begin(), rest.end(), '/'));
}

void count_down(std::map<std::size_t, std::size_t>& counts, std::size_t length) {
    if (const auto count = counts.find(length); --count->second == 0) counts.erase(count);
}

int reach_of_children(const FeedTable::Feed& feed) { return static_cast<int>(feed.depth) - 1; }

// The event of a creation or removal is followed by that of the parent, whose ACL decides who may
// see the names.
std::shared_ptr<const EncodedChange> encode_name(const Event& event, Zxid zxid) {
    using Kind = FeedChange::Kind;
    const auto& of_parent = *std::next(&event);
    assert(of_parent.type == EventType::node_children_changed);
    const auto kind = event.type == EventType::node_created ? Kind::named : Kind::unnamed;
    return std::make_shared<const EncodedChange>(FeedChange{kind, zxid, event.path}, of_parent.acl);
}

std::shared_ptr<const EncodedChange>
encode_state(const Event& event, Zxid zxid, const StateMachine& state) {
    FeedChange change{FeedChange::Kind::removed, zxid, event.path};
    if (event.type != EventType::node_deleted) {
        const auto znode = state.find_znode(event.path).value();
        change = {FeedChange::Kind::put, zxid, event.path, znode.data, znode.stat};
    }
    return std::make_shared<const EncodedChange>(change, event.acl);
}

}  // namespace

FeedTable::FeedTable(fan_out::Lanes lanes) : lanes_(std::move(lanes)), orders_(lanes_.count) {}

// ---- who follows what

void FeedTable::open(Conversation& of, const FollowRequest& request) {
    if (!of.is_follower()) {
        of.follower = FollowerId{++last_follower_};
        followers_.emplace(of.follower, Follower{&of});
        order(of.follower, fan_out::Admit{of.follower, of.lend_outlet()});
        identify(of);
        if (!of.out.empty()) pass_output(of);
    }
    const auto& [verb, id, root, depth, scope, children, seen, prefix, after] = request;
    followers_.at(of.follower).feeds.emplace(id, Feed{std::string(root), depth, scope});
    // Every feed reports the removal of its root.
    join(of.follower, id, root, scope == FeedScope::everything ? static_cast<int>(depth) : 0);
    if (scope == FeedScope::chosen_and_names) join(of.follower, id, root, names_reach);
}

void FeedTable::add(const Conversation& of, FeedId id, std::string_view child) {
    const auto& feed = *find(of, id);
    const auto prefix = prefix_in(child);
    join(of.follower,
         id,
         path_of_child(feed.root, prefix.value_or(child)),
         prefix ? prefix_reach : reach_of_children(feed));
}

void FeedTable::drop(const Conversation& of, FeedId id, std::string_view child) {
    auto& feed = followers_.at(of.follower).feeds.at(id);
    const auto prefix = prefix_in(child);
    auto* const topic = find_topic(path_of_child(feed.root, prefix.value_or(child)),
                                   prefix ? prefix_reach : reach_of_children(feed));
    if (feed.topics.erase(topic) > 0) leave(of.follower, id, *topic);
}

void FeedTable::close(const Conversation& of, FeedId id) {
    if (find(of, id) == nullptr) return;
    const auto feed = followers_.at(of.follower).feeds.extract(id);
    for (auto* const topic : feed.mapped().topics) leave(of.follower, id, *topic);
}

void FeedTable::close_all(const Conversation& of) {
    if (!of.is_follower()) return;
    const auto& feeds = followers_.at(of.follower).feeds;
    while (!feeds.empty()) close(of, feeds.begin()->first);
}

void FeedTable::identify(const Conversation& follower) {
    order(follower.follower, fan_out::Identify{follower.follower, follower.command.ids});
}

void FeedTable::dismiss(Conversation& follower) {
    close_all(follower);
    const auto id = std::exchange(follower.follower, {});
    followers_.erase(id);
    order(id, fan_out::Dismiss{id});
}

void FeedTable::join(FollowerId who, FeedId id, std::string_view path, int reach) {
    auto place = places_.find(path);
    if (place == places_.end()) {
        place = places_.try_emplace(std::string(path)).first;
        ++lengths_[path.size()];
    }
    auto& topic = place->second[reach];
    if (topic.feeds == 0 && reach == prefix_reach) ++prefix_lengths_[path.size()];
    if (topic.feeds == 0) topic = {TopicId{++last_topic_}, &place->first, reach};
    auto& follower = followers_.at(who);
    if (!follower.feeds.at(id).topics.insert(&topic).second) return;
    ++topic.feeds;
    ++watches_;
    ++follower.load.paths;
    follower.load.bytes += path.size();
    order(who, fan_out::Join{who, id, topic.id});
}

void FeedTable::leave(FollowerId who, FeedId id, Topic& topic) {
    order(who, fan_out::Leave{who, id, topic.id});
    auto& load = followers_.at(who).load;
    --watches_;
    --load.paths;
    load.bytes -= topic.path->size();
    if (--topic.feeds > 0) return;
    const auto place = places_.find(*topic.path);
    const auto reach = topic.reach;
    place->second.erase(reach);
    if (reach == prefix_reach) count_down(prefix_lengths_, place->first.size());
    if (!place->second.empty()) return;
    count_down(lengths_, place->first.size());
    places_.erase(place);
}

FeedTable::Topic* FeedTable::find_topic(std::string_view path, int reach) {
    const auto place = places_.find(path);
    if (place == places_.end()) return nullptr;
    const auto topic = place->second.find(reach);
    return topic == place->second.end() ? nullptr : &topic->second;
}

std::vector<FeedTable::Topic*> FeedTable::find_prefix_topics(std::string_view path) {
    std::vector<Topic*> topics;
    if (prefix_lengths_.empty() || path == "/") return topics;
    const auto end = prefix_lengths_.upper_bound(path.size());
    for (auto at = prefix_lengths_.upper_bound(path.rfind('/')); at != end; ++at) {
        if (auto* const topic = find_topic(path.substr(0, at->first), prefix_reach))
            topics.push_back(topic);
    }
    return topics;
}

// ---- changes

void FeedTable::publish(const Outcome& outcome, const StateMachine& state) {
    matches_.clear();
    for (const auto& event : outcome.events) match(event);
    if (matches_.empty()) return;
    pass_output();

    // A multi may change a znode several times. The tree has only the state after the last change.
    std::unordered_map<std::string_view, const Event*> last;
    if (matches_.front().event != matches_.back().event) {
        for (const auto& [event, topic] : matches_) last[event->path] = event;
    }
    const Event* encoded_event = nullptr;
    std::shared_ptr<const EncodedChange> encoded;
    for (const auto& match : matches_) {
        const auto& event = *match.event;
        if (match.topic->reach == names_reach) {
            send(match, outcome.zxid, encode_name(event, outcome.zxid));
        } else if (event.type == EventType::node_deleted || last.empty() ||
                   last.at(event.path) == &event) {
            if (std::exchange(encoded_event, &event) != &event)
                encoded = encode_state(event, outcome.zxid, state);
            send(match, outcome.zxid, encoded);
        }
    }
}

void FeedTable::match(const Event& event) {
    if (event.type == EventType::node_children_changed) return;
    const std::string_view path = event.path;
    for (const auto* const topic : find_prefix_topics(path)) matches_.push_back({&event, topic});
    for (const auto& [length, places] : lengths_) {
        if (length > path.size()) break;
        if (length > 1 && length < path.size() && path[length] != '/') continue;
        const auto place = places_.find(path.substr(0, length));
        if (place == places_.end()) continue;
        const auto levels = levels_below(path, length);
        const bool is_about_name = levels == 1 && event.type != EventType::node_data_changed;
        for (const auto& [reach, topic] : place->second) {
            if (reach == names_reach ? is_about_name : levels <= reach)
                matches_.push_back({&event, &topic});
        }
    }
}

void FeedTable::send(const Match& match,
                     Zxid zxid,
                     const std::shared_ptr<const EncodedChange>& change) {
    for (auto& orders : orders_)
        orders.emplace_back(fan_out::Publish{match.topic->id, zxid, change});
}

bool FeedTable::covers(const Feed& feed, const Event& event) {
    const auto levels = static_cast<std::size_t>(levels_below(event.path, feed.root.size()));
    if (levels > feed.depth) return false;
    if (levels == 0 || feed.scope == FeedScope::everything) return true;
    const bool is_about_name = levels == 1 && event.type != EventType::node_data_changed;
    if (is_about_name && feed.scope == FeedScope::chosen_and_names) return true;
    const auto child =
        std::string_view(event.path).substr(0, event.path.find('/', feed.root.size() + 1));
    const auto has = [&feed](Topic* topic) { return feed.topics.contains(topic); };
    return has(find_topic(child, reach_of_children(feed))) ||
           std::ranges::any_of(find_prefix_topics(event.path), has);
}

// ---- output

void FeedTable::pass_output(Conversation& follower, std::optional<Zxid> ping) {
    fan_out::Output output{follower.follower, std::exchange(follower.out, {}), ping};
    auto& passed = follower.passed;
    passed.uncounted_bytes += output.bytes.size();
    if (passed.uncounted_bytes >= receipt_bytes || follower.phase == Phase::ending) {
        output.receipt = std::exchange(passed.uncounted_bytes, 0);
        passed.bytes += *output.receipt;
        ++passed.receipts;
    }
    order(follower.follower, std::move(output));
}

void FeedTable::pass_output() {
    for (const auto id : speaking_) {
        auto* const follower = find(id);
        if (follower != nullptr && !follower->out.empty()) pass_output(*follower);
    }
    speaking_.clear();
}

void FeedTable::order(FollowerId of, fan_out::Order order) {
    orders_.at(static_cast<std::uint64_t>(of) % orders_.size()).push_back(std::move(order));
}

void FeedTable::end_turn() {
    pass_output();
    for (std::size_t lane = 0; lane < orders_.size(); ++lane) {
        if (!orders_[lane].empty()) lanes_.pass(lane, std::exchange(orders_[lane], {}));
    }
}

// ---- lookups

Conversation* FeedTable::find(FollowerId id) const {
    const auto follower = followers_.find(id);
    return follower == followers_.end() ? nullptr : follower->second.conversation;
}

const FeedTable::Feed* FeedTable::find(const Conversation& of, FeedId id) const {
    if (!of.is_follower()) return nullptr;
    const auto& feeds = followers_.at(of.follower).feeds;
    const auto feed = feeds.find(id);
    return feed == feeds.end() ? nullptr : &feed->second;
}

std::vector<Conversation*> FeedTable::followers() const {
    std::vector<Conversation*> all;
    all.reserve(followers_.size());
    for (const auto& [id, follower] : followers_) all.push_back(follower.conversation);
    return all;
}

std::size_t FeedTable::feed_count(const Conversation& of) const {
    return of.is_follower() ? followers_.at(of.follower).feeds.size() : 0;
}

WatchTable::Load FeedTable::load_of(const Conversation& conversation) const {
    if (!conversation.is_follower()) return {};
    return followers_.at(conversation.follower).load;
}

}  // namespace coord
