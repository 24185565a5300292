#pragma once
// Keeps the children of one znode, or their children too, in memory, each parsed once, by name.
//
// Fed by:  a TreeCache, through callbacks().
// Read by: its owner; subscribers, which get every step.
// Thread:  the Client's. Entries and steps are immutable and may be read on any thread.
// Holds:   an entry is exactly one valid znode. Others, and those above the limit, are skipped and
//          counted. The first step comes after everything has been read, even if there is nothing.

#include "coord/base/change.hpp"
#include "coord/base/parsed.hpp"
#include "coord/base/path_component.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/skipped_znodes.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <cstddef>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {

// All changes up to `zxid` since the step before.
template <class T>
struct MirrorStep {
    Zxid zxid{};
    std::vector<Change<T>> changes;  // by name
};

template <class T>
class Mirror {
public:
    using Entries = std::map<std::string, std::shared_ptr<const T>, std::less<>>;  // by name
    using Subscriber = std::function<void(const std::shared_ptr<const MirrorStep<T>>&)>;

    struct Rules {
        // Reads the znode of this name. Neither a value nor an error: it is not an entry.
        std::function<Parsed<T>(const std::string& name, const CachedZnode& znode)> read;
        SkippedZnodes& malformed;
        std::size_t entries_max = std::numeric_limits<std::size_t>::max();
        SkippedZnodes& over_limit = malformed;
        // For several levels: an entry's name is its path below this znode, such as "web/history".
        std::string root = {};
    };

    explicit Mirror(Rules rules) : rules_(std::move(rules)) {}
    Mirror(const Mirror&) = delete;  // the callbacks point to it
    Mirror& operator=(const Mirror&) = delete;

    // Before the first step. Subscribers are called in this order.
    void subscribe(Subscriber subscriber) { subscribers_.push_back(std::move(subscriber)); }
    // An entry from an earlier run. The first step removes it unless its znode has been read.
    void restore(const std::string& name, std::shared_ptr<const T> entry) {
        entries_.insert_or_assign(name, std::move(entry));
        unconfirmed_.insert(name);
    }

    // For a TreeCache, which the mirror must outlive. Its depth is 1, unless the rules have a root.
    TreeCacheCallbacks callbacks() {
        return {.put = [this](const CachedZnode& znode) { put(znode); },
                .removed = [this](std::string_view path, Zxid) { removed(path); },
                .settled = [this](Zxid zxid) { publish(zxid); }};
    }

    void put(const CachedZnode& znode) {
        const auto name = name_of(znode.path);
        if (name && znode.comes_soon && unconfirmed_.erase(*name) > 0) return;
        auto read =
            name ? rules_.read(*name, znode) : Parsed<T>{{}, "its name is not escaped correctly"};
        const bool has_room = entries_.size() < rules_.entries_max || (name && find(*name));
        if (read.value && has_room) {
            forget_skipped(znode.path);
            return set(*name, std::make_shared<const T>(std::move(*read.value)));
        }
        if (name) set(*name, nullptr);
        if (read.value)
            rules_.over_limit.add(znode.path, "there are too many");
        else if (!read.error.empty() && !znode.is_withheld)
            rules_.malformed.add(znode.path, read.error);
    }
    void removed(std::string_view path) {
        forget_skipped(path);
        if (const auto name = name_of(path)) set(*name, nullptr);
    }
    void publish(Zxid zxid) {
        const auto step =
            std::make_shared<const MirrorStep<T>>(MirrorStep<T>{zxid, take_changes()});
        for (const auto& subscriber : subscribers_) subscriber(step);
    }
    // For an owner that publishes several mirrors together: instead of publish().
    std::vector<Change<T>> take_changes() {
        is_published_ = true;
        for (const auto& name : std::exchange(unconfirmed_, {})) set(name, nullptr);
        std::vector<Change<T>> changes;
        changes.reserve(changed_.size());
        for (auto& [name, before] : std::exchange(changed_, {})) {
            auto after = find(name);
            if (before || after) changes.push_back({std::move(before), std::move(after)});
        }
        return changes;
    }

    [[nodiscard]] const Entries& entries() const { return entries_; }
    // Null if there is none.
    [[nodiscard]] std::shared_ptr<const T> find(std::string_view name) const {
        const auto found = entries_.find(name);
        return found == entries_.end() ? nullptr : found->second;
    }
    [[nodiscard]] bool is_full() const { return entries_.size() >= rules_.entries_max; }
    // Whether everything that has been read is published.
    [[nodiscard]] bool is_published() const { return is_published_ && changed_.empty(); }

private:
    [[nodiscard]] std::optional<std::string> name_of(std::string_view path) const {
        if (rules_.root.empty()) return read_component(node_name(path));
        return std::string(path.substr(rules_.root.size() + 1));
    }
    // `now` null: there is no such entry.
    void set(const std::string& name, std::shared_ptr<const T> now) {
        unconfirmed_.erase(name);
        const auto found = entries_.find(name);
        if (found == entries_.end() && !now) return;
        changed_.try_emplace(name, found == entries_.end() ? nullptr : found->second);
        if (!now)
            entries_.erase(found);
        else if (found != entries_.end())
            found->second = std::move(now);
        else
            entries_.emplace(name, std::move(now));
    }
    void forget_skipped(std::string_view path) {
        rules_.malformed.forget(path);
        rules_.over_limit.forget(path);
    }

    Rules rules_;
    std::vector<Subscriber> subscribers_;
    Entries entries_;
    Entries changed_;                    // as last published; null: it was not there
    std::set<std::string> unconfirmed_;  // restored, and not read yet
    bool is_published_ = false;
};

}  // namespace coord
