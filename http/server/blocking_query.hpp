#pragma once
// Consul's blocking queries: answers at once, or waits until the query's own result changes.
//
// Fed by:  read(), with each Query; publications, as touched keys.
// Read by: read(), which gets the changed result.
// Thread:  http. The counters may be read from any thread.
// Holds:   a parked query is evaluated only when its key is touched, and woken only when the
//          fingerprint of its filtered result changes. The index of a result is the newest zxid of
//          its scope when that result first appeared. It is never 0 and never decreases, unless the
//          ensemble was restored. A parked query keeps its fingerprint, not its body.
// Fails:   full() is true once waiting_max queries wait; callers must not park then.

#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "http/server/message.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace http {

struct Answer {
    std::uint64_t index = 1;  // newest zxid that touched the scope of the query
    Response response;
    bool is_behind = false;  // its scope has changed again while it was made
    // If it is about a site that is not linked: when that was last current, in ms since 1970.
    std::optional<std::int64_t> silent_since_ms = {};
    std::uint64_t edition = 0;  // A result with another one has changed, whatever its body is.
};

struct Query {
    std::string key;  // what it waits for: one of the keys in catalog_view.hpp
    // Computes the current result. Runs on the http thread, again each time the key is touched.
    std::function<Answer()> evaluate = {};
    // Instead of `evaluate`, for a result that may take long. It may outlive the request.
    std::function<coord::Task<Answer>()> fetch = {};
};

class BlockingQueries {
public:
    // After a change, evaluation delays other requests by this much at most. The remaining queries
    // then evaluate their own results, one by one.
    static constexpr std::chrono::milliseconds evaluation_max{20};

    BlockingQueries(boost::asio::io_context& io, std::size_t waiting_max);

    // Sets answer.index to the index that the same result had before, or else to the newest one of
    // its scope. `name` identifies the query.
    std::uint64_t settle(const std::string& name, Answer& answer, std::uint64_t newest);

    struct Parking {
        std::string name;
        Query query;
        std::uint64_t fingerprint = 0;  // of the result that the client already has
        std::chrono::milliseconds patience{};
        std::function<void(std::function<void()>)> on_hangup;
        const void* rights = nullptr;  // Queries of one name share results only under the same.
        // If the client's result is behind: the newest index. It is then fetched again at once.
        std::optional<std::uint64_t> behind = {};
    };
    // Returns the changed result; null if time ran out or the client hung up.
    coord::Task<std::shared_ptr<const Answer>> park(Parking parking);
    // Waits until the key is touched or `patience` ends. Returns false if the client hung up.
    coord::Task<bool> park_until_touched(std::string key,
                                         std::chrono::milliseconds patience,
                                         std::function<void(std::function<void()>)> on_hangup);

    void touch(const std::vector<std::string>& keys, std::uint64_t newest);
    // For keys of the key-value store: also wakes the queries on each key's prefixes.
    void touch_kv(const std::vector<std::string>& keys, std::uint64_t newest);
    void touch_all_with(std::string_view prefix, std::uint64_t newest);
    void wake_all();  // after a restore, or to stop

    [[nodiscard]] bool full() const {
        return static_cast<std::size_t>(waiting_.value()) >= waiting_max_;
    }
    [[nodiscard]] std::size_t waiting_for(const std::string& key) const;
    [[nodiscard]] std::chrono::milliseconds jittered(std::chrono::milliseconds wait);
    void refused() { refused_.add(); }
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Parked;
    class Place;
    struct Seen {
        std::uint64_t fingerprint = 0;
        std::uint64_t index = 0;
    };
    // Equal queries, which are evaluated once.
    struct Group {
        std::unordered_set<Parked*> parked;
        bool is_fetching = false;
        std::optional<std::uint64_t> touched_at;  // the newest index, if a fetch is still to come

        [[nodiscard]] const Parking* find_waiting() const;  // null: all have their answer
    };
    using Groups = std::map<std::pair<std::string, const void*>, std::shared_ptr<Group>>;
    using History = std::unordered_map<std::string, Seen>;
    using TimePoint = std::chrono::steady_clock::time_point;

    void touch(const std::string& key, std::uint64_t newest, TimePoint until);
    void look_again(const std::shared_ptr<Group>& group, std::uint64_t newest, TimePoint until);
    coord::Task<void> fetch_again(std::shared_ptr<Group> group);
    void deliver(Group& group, Answer answer, std::uint64_t newest);
    Seen* find_seen(const std::string& name);

    boost::asio::io_context& io_;
    std::size_t waiting_max_;
    std::unordered_map<std::string, Groups> parked_;  // by key
    std::size_t kv_prefixes_ = 0;                     // queries parked on a key prefix
    std::uint64_t restores_ = 0;  // An index from before one must not be used after it.
    // Two generations, so that forgetting is cheap: a result that is asked for again moves to
    // recent_.
    History recent_;
    History older_;
    std::minstd_rand random_;
    coord::MetricSet metrics_;
    coord::Gauge waiting_{metrics_, "roster_http_waiting_queries", "Blocking queries waiting now."};
    coord::Counter woken_{metrics_,
                          "roster_http_waiting_woken_total",
                          "Blocking queries answered because their result changed."};
    coord::Counter spared_{
        metrics_,
        "roster_http_waiting_spared_total",
        "Blocking queries evaluated again whose filtered result had not changed."};
    coord::Counter refused_{metrics_,
                            "roster_http_waiting_refused_total",
                            "Blocking queries refused because too many were waiting."};
};

}  // namespace http
