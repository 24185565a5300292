#pragma once
// The HTTP face's copy of data that only Consul's clients need: sessions, prepared queries, events.
//
// Fed by:  ConsulStore's publications, posted from the agent thread.
// Read by: consul/session, query, event. BlockingQueries is told which keys were touched.
// Thread:  http. The records are immutable and shared.
// Holds:   the index is at least 1 and decreases only if the ensemble was restored.

#include "agent/consul/records.hpp"
#include "http/server/catalog_view.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>

namespace http {

// The keys under which blocking queries wait.
inline constexpr std::string_view sessions_key = "consul sessions";
inline constexpr std::string_view queries_key = "consul queries";
inline constexpr std::string_view events_key = "consul events";

class ConsulView {
public:
    Touched apply(const agent::consul::ConsulPublication& publication);

    [[nodiscard]] const agent::consul::Records<agent::consul::Session>& sessions() const {
        return sessions_;
    }
    [[nodiscard]] const agent::consul::PreparedQueries& queries() const { return queries_; }
    // The most recent events, oldest first.
    [[nodiscard]] const std::deque<std::shared_ptr<const agent::consul::UserEvent>>&
    events() const {
        return events_;
    }
    [[nodiscard]] std::uint64_t index() const { return index_; }
    [[nodiscard]] bool synced() const { return synced_; }

private:
    agent::consul::Records<agent::consul::Session> sessions_;
    agent::consul::PreparedQueries queries_;
    std::deque<std::shared_ptr<const agent::consul::UserEvent>> events_;
    std::uint64_t index_ = 1;
    bool synced_ = false;
};

}  // namespace http
