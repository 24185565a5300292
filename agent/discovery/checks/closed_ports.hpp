#pragma once
// Decides which instances have stopped listening, and which ephemeral ones have expired.
//
// Fed by:  ReachWatch, with a complete list of listeners, when that or the services have changed.
// Read by: Registrar, which keeps each service's SeenPort.
// Thread:  agent. Pure: time is an argument.
// Holds:   a port is closed only if two lists lack it: the kernel may skip a socket while others
//          close. At the agent's start one list is enough, so that no dead instance is published.

#include "agent/discovery/checks/reach.hpp"
#include "agent/discovery/registry/local_service.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace agent::checks {

class ClosedPorts {
public:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::milliseconds confirmed_after{25};
    static constexpr std::chrono::seconds reload_lasts_max{2};
    static constexpr std::chrono::seconds expires_after{10};
    static constexpr std::chrono::minutes first_listener_within{5};

    // When the list was read.
    struct Moment {
        Time now;
        std::int64_t now_ms = 0;  // since 1970
    };
    using Changes = std::map<std::string, registry::SeenPort>;  // by service id
    // Reviews all services: for a network that has changed.
    Changes review(const registry::LocalServices& services,
                   const std::string& node_address,
                   const HostNetwork& network,
                   Moment at);
    // Reviews the services with these ids, and those whose port is missed if due() has come.
    Changes review(std::set<std::string> ids,
                   const registry::LocalServices& services,
                   const std::string& node_address,
                   const HostNetwork& network,
                   Moment at);
    // When the next review is due, even if nothing changes.
    [[nodiscard]] Time due() const { return due_; }

private:
    struct Absence {
        Moment began;
        Time counted_from;  // for the expiry
        std::int64_t renewed_ms = 0;
    };

    void
    review_one(const registry::LocalService& service, Socket found, Moment at, Changes& changes);
    registry::SeenPort judge(const registry::LocalService& service, Absence& absence, Time now);
    bool has_come(Time deadline, Time now);

    std::map<std::string, Absence> absences_;  // by service id
    Time due_ = Time::max();
    bool is_first_ = true;
};

}  // namespace agent::checks
