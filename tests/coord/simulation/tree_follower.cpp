#include "tests/coord/simulation/tree_follower.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>

namespace coord {
namespace {

using std::chrono_literals::operator""ms;

const std::vector<std::string> followed_children{"all", "a", "b", "c", "d"};
const std::vector<std::string> followed_leaves{"", "/1", "/2", "/3"};

std::string child_in(const std::string& path) { return path.substr(3, path.find('/', 3) - 3); }

template <class Predicate>
bool holds_for_all_paths(Predicate predicate) {
    return std::all_of(followed_children.begin(), followed_children.end(), [&](const auto& child) {
        return std::all_of(followed_leaves.begin(), followed_leaves.end(), [&](const auto& leaf) {
            return predicate("/s/" + child + leaf);
        });
    });
}

}  // namespace

TreeFollower::TreeFollower(SimulatedWorld& world,
                           SimulatedCluster& cluster,
                           ClientNetwork& network,
                           const TreeModel& model)
    : ClientMachine(world, cluster, network),
      model_(model),
      following_(world.dice.one_of<Following>(
          {Following::everything, Following::chosen, Following::chosen_and_names})),
      client_(io(), draw_options()),
      cache_(client_, "/s", 2, callbacks(), following_) {}

ClientOptions TreeFollower::draw_options() {
    auto options = client_options();
    options.asks_for_feeds = !world().dice.once_in(5);
    return options;
}

TreeCacheCallbacks TreeFollower::callbacks() {
    return {[this](const CachedZnode& znode) { put(znode); },
            [this](std::string_view path, Zxid zxid) { removed(std::string(path), zxid); },
            [this](Zxid zxid) { settled(zxid); },
            [this](std::vector<std::string> children) {
                names_ = {children.begin(), children.end()};
            },
            [this](std::string_view child, bool exists) {
                names_.emplace(child);
                if (!exists) names_.erase(std::string(child));
            },
            [this](std::string_view child) {
                insist(unread_.erase(std::string(child)) == 1, "a child was read unasked");
            }};
}

void TreeFollower::start() {
    if (following_ != Following::everything) {
        chosen_ = unread_ = {"all"};
        cache_.follow("all");
    }
    cache_.start();
    client_.start();
    spawn(io(), "live", live());
    ClientMachine::start();
}

void TreeFollower::finish() { spawn(io(), "close", client_.close(std::chrono::seconds(60))); }

// ---- what it does

Task<void> TreeFollower::live() {
    auto& dice = world().dice;
    const auto pause_max = dice.time(2ms, 60ms);
    while (!is_resting_) {
        boost::asio::steady_timer pause(io(), dice.time(1ms, pause_max));
        co_await pause.async_wait(use_tuple);
        if (dice.once_in(10)) choose();
        const auto written = co_await client_.multi(draw_write());
        if (!written || !dice.once_in(4)) continue;
        const auto zxid = client_.last_zxid();
        const auto chosen = chosen_;
        if (!co_await cache_.reached(zxid, 500ms)) continue;
        check_reached(zxid, chosen);
        ++world().tally["own write reached"];
    }
    is_writing_ = false;
}

// Looks at the model, so that most writes succeed.
std::vector<Op> TreeFollower::draw_write() {
    auto& dice = world().dice;
    std::vector<Op> ops;
    for (auto count = dice.once_in(3) ? dice.between(2, 4) : 1; count > 0; --count) {
        const auto parent = "/s/" + (dice.once_in(3) ? "all" : dice.one_of(followed_children));
        const bool has_parent = model_.find(parent, model_.last()) != nullptr;
        const auto path = parent + (has_parent ? dice.one_of(followed_leaves) : "");
        const auto data = std::to_string(dice.number()) + std::string(dice.below(300), '.');
        if (model_.find(path, model_.last()) == nullptr) {
            const bool is_ephemeral = path != parent && dice.once_in(2);
            ops.emplace_back(CreateOp{
                path, data, is_ephemeral ? CreateMode::ephemeral : CreateMode::persistent});
        } else if (dice.once_in(2)) {
            ops.emplace_back(SetDataOp{path, data});
        } else {
            for (const auto& below : model_.children(path, model_.last()))
                ops.emplace_back(RemoveOp{path + "/" + below});
            ops.emplace_back(RemoveOp{path});
        }
    }
    return ops;
}

void TreeFollower::choose() {
    const auto child = world().dice.one_of(followed_children);
    if (following_ == Following::everything || child == "all" || is_resting_) return;
    if (chosen_.insert(child).second) {
        ++world().tally["child chosen"];
        unread_.insert(child);
        return cache_.follow(child);
    }
    ++world().tally["child dropped"];
    chosen_.erase(child);
    unread_.erase(child);
    std::erase_if(copy_, [&](const auto& one) { return child_in(one.first) == child; });
    // After it has been chosen again, its present states are reported again.
    for (auto& [path, zxid] : newest_) {
        if (child_in(path) == child) zxid = Zxid{static_cast<std::int64_t>(zxid) - 1};
    }
    cache_.unfollow(child);
}

// ---- what must hold

void TreeFollower::put(const CachedZnode& znode) {
    const auto mzxid = znode.stat.mzxid;
    const auto* const truth = model_.find(znode.path, mzxid);
    insist(follows(znode.path), "a znode was reported that is not followed");
    insist(truth != nullptr && truth->data == znode.data && truth->stat.mzxid == mzxid &&
               truth->stat.czxid == znode.stat.czxid,
           "a state was reported that the znode never had");
    insist(mzxid > newest_[znode.path], "a state was reported twice, or after a newer one");
    newest_[znode.path] = mzxid;
    copy_[znode.path] = {znode.data, mzxid};
    if (world().dice.once_in(100)) choose();
}

void TreeFollower::removed(const std::string& path, Zxid zxid) {
    const auto before = copy_.find(path);
    insist(before != copy_.end(), "a znode was removed that had not been reported");
    const auto changes = model_.changes(before->second.mzxid, zxid);
    const auto is_removal = [&](const TreeModel::Change& change) {
        return change.path == path && change.type == EventType::node_deleted;
    };
    insist(std::any_of(changes.begin(), changes.end(), is_removal), "a removal that never was");
    copy_.erase(before);
}

void TreeFollower::settled(Zxid zxid) {
    insist(zxid >= settled_at_, "the zxid of the steps went back");
    settled_at_ = zxid;
    if (!cache_.idle()) return;
    insist(unread_.empty(), "a cache is idle before a chosen child was read");
    insist(has_tree(client_.last_zxid()), "an idle cache differs from the tree");
    ++world().tally["idle cache compared"];
}

void TreeFollower::check_reached(Zxid zxid, const std::set<std::string>& chosen) const {
    const auto later = model_.changes(zxid, model_.last());
    const auto is_new_enough = [&](const std::string& path) {
        const auto child = child_in(path);
        // It may have been dropped and chosen again since.
        const bool is_owed = chosen.contains(child) && !unread_.contains(child);
        if (!follows(path) || (following_ != Following::everything && !is_owed)) return true;
        return has_state(path, zxid) ||
               std::any_of(later.begin(), later.end(), [&](const auto& at) {
                   return at.path == path && has_state(path, at.zxid);
               });
    };
    insist(holds_for_all_paths(is_new_enough), "a cache has reached a write, but is older");
}

bool TreeFollower::follows(const std::string& path) const {
    return following_ == Following::everything || chosen_.contains(child_in(path));
}

bool TreeFollower::has_state(const std::string& path, Zxid at) const {
    const auto* const truth = model_.find(path, at);
    const auto mine = copy_.find(path);
    if (truth == nullptr || mine == copy_.end()) return truth == nullptr && mine == copy_.end();
    return mine->second.mzxid == truth->stat.mzxid;
}

bool TreeFollower::has_tree(Zxid at) const {
    if (following_ == Following::chosen_and_names && names_ != model_.children("/s", at))
        return false;
    return cache_.size() == copy_.size() && holds_for_all_paths([&](const std::string& path) {
               return !follows(path) || has_state(path, at);
           });
}

bool TreeFollower::agrees() const {
    return !is_writing_ && cache_.idle() && has_tree(model_.last());
}

}  // namespace coord
