#pragma once
// The data that only Consul's clients need, from the znodes below /roster/consul.
//
// Fed by:  ConsulStore, with each znode that its TreeCache reports.
// Read by: transactions, SessionKeeper; http, through publications.
// Thread:  agent. Published records are immutable and may be read on any thread.
// Holds:   malformed znodes are skipped, counted and logged once. An owner gets a session only if
//          it has fewer than are still free, so no owner can take them all.

#include "agent/consul/event.hpp"
#include "agent/consul/query.hpp"
#include "agent/consul/session.hpp"
#include "coord/recipe/mirror.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace agent::consul {

struct ConsulPublication {
    CatalogIndex index{};
    std::vector<coord::Change<Session>> sessions = {};
    std::vector<coord::Change<PreparedQuery>> queries = {};
    std::vector<std::shared_ptr<const UserEvent>> events = {};  // new ones, the oldest first
    std::vector<std::string> delayed = {};  // keys that cannot be locked for now
};

template <class T>
using Records = typename coord::Mirror<T>::Entries;  // by id

class ConsulRecords {
public:
    explicit ConsulRecords(std::size_t most_sessions = sessions_max);

    void put(const coord::CachedZnode& znode);
    void removed(std::string_view path);
    // Returns all changes since the last call.
    ConsulPublication take_changes(CatalogIndex index);

    [[nodiscard]] const Records<Session>& sessions() const { return sessions_.entries(); }
    // Whether the owner may have one more session, as of the last changes taken.
    [[nodiscard]] bool has_room(const std::string& owner) const;
    [[nodiscard]] const PreparedQueries& queries() const { return queries_.entries(); }
    // The names of all events that the core has, the oldest first.
    [[nodiscard]] const std::set<std::string>& events() const { return events_; }
    // By key: how long it cannot be locked, counted from when the znode appears.
    [[nodiscard]] const std::map<std::string, std::chrono::milliseconds>& lock_delays() const {
        return lock_delays_;
    }
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    void put_event(const std::string& name, const coord::CachedZnode& znode);

    coord::MetricSet metrics_;
    coord::Gauge session_count_{metrics_, "roster_sessions", "Sessions of Consul's API."};
    coord::SkippedZnodes malformed_{"agent.consul",
                                    metrics_,
                                    "roster_consul_malformed_total",
                                    "Znodes below /roster/consul that are not valid."};

    std::size_t most_sessions_;
    coord::Mirror<Session> sessions_;
    std::unordered_map<std::string, std::size_t> sessions_of_;  // how many each owner has
    coord::Mirror<PreparedQuery> queries_;
    std::set<std::string> events_;
    std::vector<std::shared_ptr<const UserEvent>> new_events_;
    std::map<std::string, std::chrono::milliseconds> lock_delays_;
    std::vector<std::string> new_delays_;
};

}  // namespace agent::consul
