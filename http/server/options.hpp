#pragma once
// The options and limits of the HTTP face.
//
// Fed by:  main.
// Read by: Server, and every handler through Api.
// Thread:  any.

#include "agent/base/config/settings/http.hpp"
#include "agent/base/host/sandbox.hpp"
#include "agent/base/net/core_access.hpp"
#include "agent/base/net/ipv4_range.hpp"
#include "agent/base/net/kept_sockets.hpp"
#include "agent/base/net/servers.hpp"
#include "agent/cluster/rights/permissions.hpp"
#include "agent/discovery/connections/targets.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/status/overview/advice.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {
class LookupTimes;
}

namespace http {

// Limits on clients. Each has a counter for how often it was reached.
struct ServerLimits {
    std::size_t header_bytes_max = std::size_t{64} << 10U;
    std::size_t kv_value_bytes_max = std::size_t{512} << 10U;
    std::size_t waiting_max = 20'000;           // blocking queries
    std::chrono::milliseconds idle{120'000};    // between two requests on a connection
    std::chrono::milliseconds request{30'000};  // from its first byte to its last
    std::chrono::milliseconds reply{60'000};    // until the client has received it
};

struct CoordStatus {
    bool known_leader = false;
    std::string leader;  // "127.0.0.1:2181"
    std::vector<std::string> peers;
    bool is_server = false;      // this agent runs a server of the core
    bool leads = false;          // that server is the leader
    std::int64_t last_zxid = 0;  // the last that it applied
    std::string stand_in = {};   // another server, which has this agent's session instead
    bool serves = true;          // false: with `stand_in`, its own server has no leader
};

// The result of a reload.
struct Reloaded {
    std::string failure = {};                        // empty: none
    std::vector<std::string> awaiting_restart = {};  // changed keys that need a restart
    std::vector<std::string> warnings = {};          // about what is applied, but may not be meant
};

struct ServerOptions {
    agent::config::HttpConfig config;
    std::shared_ptr<const agent::rights::Permissions> permissions;  // null: access control is off
    std::string node;
    std::string host;  // the system's hostname
    std::string node_id;
    std::string address;
    std::string datacenter;
    std::string domain;
    std::vector<std::string> dns_listen;  // as bound: "127.0.0.1:8600"
    std::string version;
    std::string commit = {};  // of the build; empty: unknown
    bool script_checks_over_http = false;
    bool follows_containers = false;
    agent::host::Sandbox sandbox = {};               // scripts that cannot work in it are refused
    agent::verdict::Question dns_question = {};      // for ?explain: what DNS asks
    agent::catalog::LookupTimes* lookups = nullptr;  // null: lookups are not noted
    // How long resolvers may cache answers that contain the service.
    std::function<std::chrono::seconds(const agent::catalog::ServiceView&)> longest_ttl =
        [](const auto&) { return std::chrono::seconds(0); };
    std::vector<coord::MetricSource> metrics;       // any thread
    std::function<CoordStatus()> coord_status;      // any thread
    coord::ClientOptions core_access = {};          // how programs on this host reach the core
    std::function<void()> leave;                    // PUT /v1/agent/leave; any thread
    std::function<coord::Task<Reloaded>()> reload;  // PUT /v1/agent/reload; agent thread
    std::function<void()> restart;                  // the same with ?restart; any thread
    bool waits_to_join = false;                     // It has no core, until it restarts.
    // Whether the agent's other faces have a whole catalog, too; any thread.
    std::function<bool()> has_answers = [] { return true; };
    // Whether DNS can answer for a service of this name; any thread.
    std::function<bool(std::string_view service)> has_dns_name = [](auto) { return true; };
    // The address that DNS has for <service>.virtual; any thread.
    std::function<std::optional<agent::net::Ipv4>(std::string_view service)> find_virtual =
        [](auto) { return std::nullopt; };
    // Where this host sends the connections to a service; agent thread.
    // It returns nothing if they are too many.
    std::function<std::optional<std::vector<agent::connections::Destination>>(
        const agent::catalog::ServiceView&)>
        explain_destinations =
            [](const auto&) { return std::vector<agent::connections::Destination>(); };
    // The file that declares the service with this id; agent thread.
    std::function<std::string(const std::string& id)> find_declaration = [](const auto&) {
        return "the configuration";
    };
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970; any thread
    ServerLimits limits;
    agent::net::Servers servers = {};            // that answer what this agent does not follow
    agent::overview::Terminal terminal = {};     // this host, for the advice of the overview
    agent::net::KeptSockets* sockets = nullptr;  // null: opens new ones; not used after start()
};

}  // namespace http
