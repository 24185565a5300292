#pragma once
// A session of Consul's API: keys that are acquired with it stay locked until it ends.
//
// Fed by:  the HTTP API (bodies), znodes.
// Read by: ConsulStore, SessionKeeper, http.
// Thread:  any; these are values.
// Holds:   a session does not depend on a connection: it ends when it is not renewed, when one of
//          its checks fails, or when a client ends it. So it outlives the agent that created it.
// Source:  Consul's api/session.go, agent/consul/session_endpoint.go.

#include "agent/base/model/fields.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::consul {

// A check of a service on the session's node.
struct ServiceCheck {
    std::string id;
    std::string service;  // its name

    bool operator==(const ServiceCheck&) const = default;
};

struct Session {
    std::string id;
    std::string name;
    std::string node;
    std::string behavior;                    // what happens to its keys: "release" or "delete"
    std::string ttl;                         // as given; empty or zero: it needs no renewal
    std::chrono::milliseconds lock_delay{};  // until its keys can be locked again
    std::vector<std::string> node_checks;    // "serfHealth": the node's agent is alive
    std::vector<ServiceCheck> service_checks;
    std::string owner = {};  // its creator, as in "1000@host1"; empty: anyone's
    CatalogIndex create_index{};
    std::int64_t since_ms = 0;  // milliseconds since 1970

    [[nodiscard]] std::chrono::milliseconds time_to_live() const;
    [[nodiscard]] bool deletes_keys() const { return behavior == "delete"; }
};

inline constexpr std::string_view agent_check = "serfHealth";
inline constexpr std::chrono::seconds session_ttl_min{10};
inline constexpr std::chrono::hours session_ttl_max{24};
inline constexpr std::chrono::seconds lock_delay_max{60};

// Fills in the default values. Returns Consul's error message for invalid ones.
std::optional<std::string> find_fault(Session& session);

constexpr auto fields_of(const ServiceCheck*) {
    return std::tuple{
        Field{&ServiceCheck::id, {"", "ID", "id"}},
        Field{&ServiceCheck::service, {"", "", "service"}},
    };
}

constexpr auto fields_of(const Session*) {
    return std::tuple{
        Field{&Session::name, {"", "Name", "name"}},
        Field{&Session::node, {"", "Node", "node"}},
        Field{&Session::behavior, {"", "Behavior", "behavior"}},
        Field{&Session::ttl, {"", "TTL", "ttl"}},
        Field{&Session::lock_delay, {"", "", "lockDelay"}},
        Field{&Session::node_checks, {"", "NodeChecks", "nodeChecks"}},
        Field{&Session::service_checks, {"", "ServiceChecks", "serviceChecks"}},
        Field{&Session::owner, {"", "", "owner"}},
    };
}

inline constexpr std::string_view consul_root = "/roster/consul";
inline constexpr std::string_view sessions_root = "/roster/consul/sessions";
inline constexpr std::string_view lock_delays_root = "/roster/consul/lockdelay";
// Renewing a session writes its znode here, which only the master watches.
inline constexpr std::string_view renewals_root = "/roster/renewals";
inline constexpr std::string_view master_path = "/roster/master";  // its lock

std::string session_path(std::string_view id);
std::string renewal_path(std::string_view id);
std::string lock_delay_path(std::string_view key);

inline constexpr std::size_t session_bytes_max = 16U << 10U;  // as JSON
inline constexpr std::size_t sessions_max = 100'000;

}  // namespace agent::consul
