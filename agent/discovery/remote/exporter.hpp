#pragma once
// Decides what this site sends to another over one link.
//
// Fed by:  Conversation, with the catalog's publications and the other site's replies.
// Thread:  agent. Pure: the time is an argument.
// Holds:   only the newest state of an instance waits, and at most `window_bytes` are on their way.
//          Remote instances and the service `consul` are never sent. No call visits more than
//          a few thousand instances.

#include "agent/cluster/sites/link.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/remote/frame.hpp"
#include "agent/discovery/remote/public_record.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

namespace agent::remote {

using TimePoint = std::chrono::steady_clock::time_point;

inline constexpr std::size_t window_bytes = std::size_t{2} << 20U;
inline constexpr std::size_t content_bytes_max = std::size_t{128} << 10U;  // of one instance

class Exporter {
public:
    using Views = std::vector<std::shared_ptr<const catalog::ServiceView>>;

    // `site`: the name of this one. `services`: all that it has now.
    Exporter(std::string site, sites::ExportTerms terms, const Views& services);

    void publish(const catalog::Publication& publication, TimePoint now);
    // Asks for confirmed() to become `zxid` once all that was published is stored there.
    void confirm(std::int64_t zxid, TimePoint now);
    // Returns false if the sums have come before.
    bool compare(std::vector<std::int64_t> sums);
    void stored(std::int64_t number);

    // Adds what is to be sent next; that may be nothing.
    void fill(Frame& frame, TimePoint now);
    // Whether fill() would get further now.
    [[nodiscard]] bool has_work() const;
    [[nodiscard]] std::chrono::milliseconds lag(TimePoint now) const;
    [[nodiscard]] std::int64_t confirmed() const { return confirmed_; }
    [[nodiscard]] std::size_t waiting() const { return changes_.size(); }

private:
    enum class Phase : std::uint8_t { awaiting_sums, summing, listing, following };
    // An instance that has changed, or a request to confirm.
    struct Change {
        TimePoint since;
        std::string service = {};
        std::string id = {};
        std::string node = {};
        std::int64_t confirms = 0;
    };
    struct Sent {
        std::int64_t number = 0;
        std::size_t bytes = 0;
        TimePoint since;
        std::int64_t confirms = 0;
    };

    [[nodiscard]] bool exports(const std::string& service) const;
    [[nodiscard]] PublicRecord public_of(const catalog::InstanceView& instance) const;
    [[nodiscard]] std::size_t
    put(std::string key, const catalog::InstanceView& instance, Frame& to) const;
    template <class Visit>
    bool walk(Visit visit);
    void sum();
    void list(Frame& frame, Sent& sent);
    void follow(Frame& frame, Sent& sent);

    const std::string site_;
    const sites::ExportTerms terms_;
    std::map<std::string, std::shared_ptr<const catalog::ServiceView>> services_;
    Phase phase_ = Phase::awaiting_sums;

    // While both sides are compared:
    Views compared_;
    std::size_t service_at_ = 0;
    std::size_t instance_at_ = 0;
    std::vector<std::int64_t> their_sums_;
    std::vector<std::int64_t> own_sums_;

    std::deque<Change> changes_;
    std::unordered_set<std::string> changed_keys_;
    std::deque<Sent> sent_;  // and not stored yet
    std::size_t sent_bytes_ = 0;
    std::int64_t number_ = 0;
    std::int64_t to_confirm_ = 0;
    std::int64_t confirmed_ = 0;
};

}  // namespace agent::remote
