#include "http/server/blocking_query.hpp"

#include "coord/base/awaited.hpp"
#include "http/server/catalog_view.hpp"

#include <algorithm>
#include <utility>

namespace http {
namespace {

constexpr std::size_t history_max = 20'000;  // per generation
constexpr std::string_view kv_prefix_word = "kvs ";

std::uint64_t fingerprint(const Response& response) {
    const auto hash =
        response.shared ? response.shared->hash() : std::hash<std::string_view>{}(response.body);
    return hash ^ (static_cast<std::uint64_t>(response.status) * 0x9e3779b97f4a7c15U);
}

}  // namespace

struct BlockingQueries::Parked {
    Parked(boost::asio::io_context& io, Parking what)
        : parking(std::move(what)),
          changed(io, std::chrono::steady_clock::now() + parking.patience) {}

    // Null: the client gets no result that was evaluated here.
    void end(std::shared_ptr<const Answer> answer) {
        over = true;
        changed.set(std::move(answer));
    }

    Parking parking;
    coord::Awaited<std::shared_ptr<const Answer>> changed;
    bool over = false;
};

// Keeps a parked query registered under its key for as long as its coroutine lives.
class BlockingQueries::Place {
public:
    Place(BlockingQueries& queries, Parked& parked)
        : queries_(queries),
          parked_(parked),
          groups_(queries.parked_[key()]),
          group_(groups_.try_emplace({parked.parking.name, parked.parking.rights}).first) {
        if (!group()) group_->second = std::make_shared<Group>();
        group()->parked.insert(&parked_);
        queries_.waiting_.add(1);
        if (key().starts_with(kv_prefix_word)) ++queries_.kv_prefixes_;
    }
    ~Place() {
        group()->parked.erase(&parked_);
        if (group()->parked.empty()) groups_.erase(group_);
        if (groups_.empty()) queries_.parked_.erase(key());
        queries_.waiting_.add(-1);
        if (key().starts_with(kv_prefix_word)) --queries_.kv_prefixes_;
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    [[nodiscard]] const std::shared_ptr<Group>& group() const { return group_->second; }

private:
    [[nodiscard]] const std::string& key() const { return parked_.parking.query.key; }

    BlockingQueries& queries_;
    Parked& parked_;
    Groups& groups_;
    Groups::iterator group_;
};

const BlockingQueries::Parking* BlockingQueries::Group::find_waiting() const {
    const auto waiting = std::ranges::find(parked, false, &Parked::over);
    return waiting == parked.end() ? nullptr : &(*waiting)->parking;
}

BlockingQueries::BlockingQueries(boost::asio::io_context& io, std::size_t waiting_max)
    : io_(io), waiting_max_(waiting_max), random_(std::random_device{}()) {}

BlockingQueries::Seen* BlockingQueries::find_seen(const std::string& name) {
    if (const auto found = recent_.find(name); found != recent_.end()) return &found->second;
    if (recent_.size() >= history_max) {
        older_ = std::move(recent_);
        recent_.clear();
    }
    const auto found = older_.find(name);
    if (found == older_.end()) return nullptr;
    return &recent_.insert(older_.extract(found)).position->second;
}

std::uint64_t
BlockingQueries::settle(const std::string& name, Answer& answer, std::uint64_t newest) {
    const auto print =
        fingerprint(answer.response) + (answer.silent_since_ms ? 1 : 0) + 2 * answer.edition;
    auto* seen = find_seen(name);
    if (seen == nullptr) {
        recent_[name] = {print, answer.index};
    } else if (seen->fingerprint == print) {
        answer.index = seen->index;
    } else {
        if (answer.index <= seen->index) answer.index = std::max(newest, seen->index + 1);
        *seen = {print, answer.index};
    }
    return print;
}

std::size_t BlockingQueries::waiting_for(const std::string& key) const {
    const auto entry = parked_.find(key);
    if (entry == parked_.end()) return 0;
    std::size_t count = 0;
    for (const auto& [name, group] : entry->second) count += group->parked.size();
    return count;
}

std::chrono::milliseconds BlockingQueries::jittered(std::chrono::milliseconds wait) {
    std::uniform_int_distribution<std::int64_t> jitter(0, wait.count() / 16);
    return wait + std::chrono::milliseconds(jitter(random_));
}

coord::Task<std::shared_ptr<const Answer>> BlockingQueries::park(Parking parking) {
    Parked parked(io_, std::move(parking));
    const Place place(*this, parked);
    if (const auto newest = parked.parking.behind) look_again(place.group(), *newest, {});
    if (parked.parking.on_hangup) {
        parked.parking.on_hangup([&parked] { parked.changed.give_up(); });
    }
    const auto changed = co_await parked.changed.wait();
    if (parked.parking.on_hangup) parked.parking.on_hangup(nullptr);
    co_return changed.value_or(nullptr);
}

coord::Task<bool>
BlockingQueries::park_until_touched(std::string key,
                                    std::chrono::milliseconds patience,
                                    std::function<void(std::function<void()>)> on_hangup) {
    Parking parking;
    parking.query.key = std::move(key);
    parking.patience = patience;
    bool open = true;
    if (on_hangup) {
        parking.on_hangup = [&open, &on_hangup](std::function<void()> gone) {
            if (!gone) return on_hangup(nullptr);
            on_hangup([&open, gone = std::move(gone)] {
                open = false;
                gone();
            });
        };
    }
    co_await park(std::move(parking));
    co_return open;
}

void BlockingQueries::deliver(Group& group, Answer answer, std::uint64_t newest) {
    if (group.parked.empty()) return;
    answer.response.share();
    answer.index = std::max(answer.index, newest);
    const auto print = settle((*group.parked.begin())->parking.name, answer, newest);
    const auto changed = std::make_shared<const Answer>(std::move(answer));
    for (auto* parked : group.parked) {
        if (parked->over) continue;
        const bool is_same = parked->parking.fingerprint == print;
        (is_same ? spared_ : woken_).add();
        if (!is_same) parked->end(changed);
    }
}

// Changes during a fetch lead to one more, however many they are.
coord::Task<void> BlockingQueries::fetch_again(std::shared_ptr<Group> group) {
    while (group->touched_at && group->find_waiting() != nullptr) {
        const auto newest = *std::exchange(group->touched_at, std::nullopt);
        const auto fetch = group->find_waiting()->query.fetch;
        const auto restores = restores_;
        try {
            auto answer = co_await fetch();
            deliver(*group, std::move(answer), restores == restores_ ? newest : 0);
        } catch (const std::exception&) {  // Each request tries again, and reports its failure.
            for (auto* parked : group->parked) parked->end(nullptr);
        }
    }
    group->is_fetching = false;
}

void BlockingQueries::look_again(const std::shared_ptr<Group>& group,
                                 std::uint64_t newest,
                                 TimePoint until) {
    const auto* waiting = group->find_waiting();
    if (waiting == nullptr) return;
    if (waiting->query.fetch) {
        group->touched_at = newest;
        if (!std::exchange(group->is_fetching, true))
            coord::spawn(io_, "blocking query", fetch_again(group));
        return;
    }
    const auto& evaluate = waiting->query.evaluate;
    if (evaluate && std::chrono::steady_clock::now() < until)
        return deliver(*group, evaluate(), newest);
    for (auto* parked : group->parked) {
        if (parked->over) continue;
        if (!evaluate) woken_.add();
        parked->end(nullptr);
    }
}

void BlockingQueries::touch(const std::string& key, std::uint64_t newest, TimePoint until) {
    const auto entry = parked_.find(key);
    if (entry == parked_.end()) return;
    for (const auto& [name, group] : entry->second) look_again(group, newest, until);
}

void BlockingQueries::touch(const std::vector<std::string>& keys, std::uint64_t newest) {
    const auto until = std::chrono::steady_clock::now() + evaluation_max;
    for (const auto& key : keys) touch(key, newest, until);
}

void BlockingQueries::touch_all_with(std::string_view prefix, std::uint64_t newest) {
    std::vector<std::string> keys;
    for (const auto& [key, groups] : parked_)
        if (key.starts_with(prefix)) keys.push_back(key);
    touch(keys, newest);
}

void BlockingQueries::touch_kv(const std::vector<std::string>& keys, std::uint64_t newest) {
    const auto until = std::chrono::steady_clock::now() + evaluation_max;
    std::unordered_set<std::string> prefixes;
    for (const auto& key : keys) {
        touch(kv_key(key), newest, until);
        if (kv_prefixes_ == 0) continue;
        for (std::size_t i = 0; i <= key.size(); ++i) {
            auto prefix = kv_prefix_key(std::string_view(key).substr(0, i));
            if (parked_.contains(prefix)) prefixes.insert(std::move(prefix));
        }
    }
    for (const auto& prefix : prefixes) touch(prefix, newest, until);
}

void BlockingQueries::wake_all() {
    recent_.clear();
    older_.clear();
    ++restores_;
    for (const auto& [key, groups] : parked_) {
        for (const auto& [name, group] : groups) {
            group->touched_at.reset();
            for (auto* parked : group->parked) parked->end(nullptr);
        }
    }
}

}  // namespace http
