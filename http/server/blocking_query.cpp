#include "http/server/blocking_query.hpp"

#include "coord/base/awaited.hpp"
#include "http/server/catalog_view.hpp"

namespace http {
namespace {

constexpr std::size_t history_max = 20'000;  // per generation
constexpr std::string_view kv_prefix_word = "kvs ";

std::uint64_t fingerprint(const Answer& settled) {
    const auto status = static_cast<std::uint64_t>(settled.response.status);
    return settled.hash.value_or(0) ^ (status * 0x9e3779b97f4a7c15U);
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
    Place(BlockingQueries& queries, Parked& parked) : queries_(queries), parked_(parked) {
        queries_.parked_[key()].insert(&parked_);
        queries_.waiting_.add(1);
        if (key().starts_with(kv_prefix_word)) ++queries_.kv_prefixes_;
    }
    ~Place() {
        const auto entry = queries_.parked_.find(key());
        entry->second.erase(&parked_);
        if (entry->second.empty()) queries_.parked_.erase(entry);
        queries_.waiting_.add(-1);
        if (key().starts_with(kv_prefix_word)) --queries_.kv_prefixes_;
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

private:
    [[nodiscard]] const std::string& key() const { return parked_.parking.query.key; }

    BlockingQueries& queries_;
    Parked& parked_;
};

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
    if (!answer.hash) answer.hash = std::hash<std::string_view>{}(answer.response.text());
    const auto print = fingerprint(answer);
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
    return entry == parked_.end() ? 0 : entry->second.size();
}

std::chrono::milliseconds BlockingQueries::jittered(std::chrono::milliseconds wait) {
    std::uniform_int_distribution<std::int64_t> jitter(0, wait.count() / 16);
    return wait + std::chrono::milliseconds(jitter(random_));
}

coord::Task<std::shared_ptr<const Answer>> BlockingQueries::park(Parking parking) {
    Parked parked(io_, std::move(parking));
    const Place place(*this, parked);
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

void BlockingQueries::look_again(Parked& parked, std::uint64_t newest, Memo& memo) {
    if (parked.over) return;
    auto& [name, query, print, patience, on_hangup] = parked.parking;
    std::shared_ptr<const Answer> changed;
    if (query.evaluate) {
        auto& answer = memo.answers[name];
        if (!answer && std::chrono::steady_clock::now() >= memo.until) return parked.end(nullptr);
        if (!answer) {
            auto fresh = std::make_shared<Answer>(query.evaluate());
            fresh->index = std::max(fresh->index, newest);
            settle(name, *fresh, newest);
            answer = std::move(fresh);
        }
        if (fingerprint(*answer) == print) {
            spared_.add();
            return;
        }
        changed = answer;
    }
    woken_.add();
    parked.end(std::move(changed));
}

void BlockingQueries::touch(const std::string& key, std::uint64_t newest, Memo& memo) {
    const auto entry = parked_.find(key);
    if (entry == parked_.end()) return;
    for (auto* parked : entry->second) look_again(*parked, newest, memo);
}

void BlockingQueries::touch(const std::vector<std::string>& keys, std::uint64_t newest) {
    Memo memo;
    for (const auto& key : keys) touch(key, newest, memo);
}

void BlockingQueries::touch_kv(const std::vector<std::string>& keys, std::uint64_t newest) {
    Memo memo;
    std::unordered_set<std::string> prefixes;
    for (const auto& key : keys) {
        touch(kv_key(key), newest, memo);
        if (kv_prefixes_ == 0) continue;
        for (std::size_t i = 0; i <= key.size(); ++i) {
            auto prefix = kv_prefix_key(std::string_view(key).substr(0, i));
            if (parked_.contains(prefix)) prefixes.insert(std::move(prefix));
        }
    }
    for (const auto& prefix : prefixes) touch(prefix, newest, memo);
}

void BlockingQueries::wake_all() {
    recent_.clear();
    older_.clear();
    for (auto& [key, waiting] : parked_) {
        for (auto* parked : waiting) parked->end(nullptr);
    }
}

}  // namespace http
