#pragma once
// The options of `roster drain` and `roster undrain`, and their requests to the agent.
//
// Read by: these commands, and drain_wait.
// Thread:  main's, which waits.
// Holds:   in an ExecStop=, an agent that does not answer does not delay the end of the unit.

#include "agent/base/model/field_reader.hpp"
#include "agent/cli/api_client.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::cli {

inline constexpr std::chrono::milliseconds asking_pause{200};

// The target is a service by its id, the services of a unit, all of a host, or a site.
struct DrainOptions {
    std::string command;  // "drain", "undrain", "split"
    std::string http_addr;
    std::string id;
    std::string node;
    std::string unit;
    bool all = false;
    bool is_site = false;
    std::string site;  // empty: this one

    bool stopping = false;
    bool now = false;
    bool yes = false;
    bool connections = false;
    bool close = false;
    std::string wait;
    std::string reason;
    std::string until;
    // In an ExecStop=: when systemd would kill the unit, and call it failed. All services share this time.
    std::optional<std::chrono::steady_clock::time_point> end = {};
};

// A service or a host, as the agent answers for it.
struct DrainedTarget {
    std::string node;
    std::string id;                      // of the service; empty: it is the whole host
    std::vector<std::string> waits;      // why clients may still come
    std::chrono::milliseconds cached{};  // how long DNS caches may still have it
    bool is_host_drained = false;
    std::int64_t now_ms = 0;                    // by the cluster's clock; 0: unknown
    std::string warning = {};                   // of the gate
    bool asks_sites = false;                    // other sites have to confirm the drain
    std::chrono::milliseconds ttl{};            // how long their DNS caches may have it after that
    bool is_unpublished = false;                // The agent of its host has not applied the drain.
    std::vector<std::string> stale_hosts = {};  // They cannot update their virtual addresses.
    bool is_core_away = false;      // Then the agent cannot tell whether the drain is published.
    bool has_only_clients = false;  // All of `waits` are xDS clients.
    std::vector<std::string> lapsed_clients = {};  // xDS clients that are no longer waited for
};

void add_parameter(std::string& path, std::string_view key, const std::string& value);
std::string drain_path(const DrainOptions& options);
DrainedTarget read_drained_target(const JsonReader& in);

ApiResult
send_in_time(const DrainOptions& options, const std::string& method, const std::string& path);
std::variant<DrainedTarget, ApiFailure>
ask_about_target(const DrainOptions& options, const std::string& method, const std::string& path);

}  // namespace agent::cli
