#pragma once
// Checks: their kinds, their fields, and each field's keys and limits.
//
// Fed by:  http (registration bodies), config (TOML), znodes. A new kind of check is a name, a
//          member that says what to check, and the member's row.
// Read by: CheckRunner, Registrar, Catalog, http.
// Thread:  any; these are values.
// Source:  Consul's HTTP API for names and defaults.

#include "agent/base/model/field.hpp"
#include "agent/base/net/duration.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace agent {

inline constexpr std::size_t name_bytes_max = 1024;              // of names and ids
inline constexpr std::size_t check_bytes_max = 4U << 10U;        // as JSON, without its output
inline constexpr std::size_t output_bytes_published_max = 4096;  // of one check
inline constexpr std::size_t output_bytes_kept_max = 1U << 20U;  // of one check, on its own agent

enum class Health : std::uint8_t { passing, warning, critical };  // in order of severity

std::string_view format(Health health);  // "passing", "warning", "critical"
std::optional<Health> parse_health(std::string_view text);

// `container` is the state of a container, `docker` a command in one.
// clang-format off
enum class CheckKind {
    ttl, http, tcp, script, systemd, container, udp, grpc, h2ping, alias, docker };
inline constexpr std::array<std::string_view, 11> check_kind_names{
    "ttl", "http", "tcp", "script", "systemd", "container", "udp", "grpc", "h2ping", "alias",
    "docker"};
// clang-format on

// Whether the agent runs the check at intervals. The status of other checks is reported to it.
constexpr bool is_polled(CheckKind kind) {
    return kind != CheckKind::ttl && kind != CheckKind::systemd && kind != CheckKind::container;
}

// An alias check runs every second.
constexpr bool needs_interval(CheckKind kind) {
    return is_polled(kind) && kind != CheckKind::alias;
}

constexpr bool runs_command(CheckKind kind) {
    return kind == CheckKind::script || kind == CheckKind::docker;
}

std::string_view format(CheckKind kind);  // "ttl", "http", … as Consul's check Type
std::optional<CheckKind> parse_check_kind(std::string_view text);

// Where a service or check was declared: through the API, in a file of this host, by a systemd unit
// or by a container. Files take precedence each time they are read: they replace registrations of
// the API with the same id, and restore services that it deregistered. An external check is of
// `node_writer` if its caller was no operator. Otherwise, and if it is older, it is of `api`.
enum class Source { api, config, unit, container, node_writer };

// Whether the host's administrator has written it. A container's labels may come from its image.
constexpr bool is_from_file(Source source) {
    return source == Source::config || source == Source::unit;
}

using HeaderFields = std::vector<std::pair<std::string, std::string>>;

// The target of a check, and its schedule. Durations are as in Consul; zero means "not given".
struct CheckDefinition {
    std::string id;  // unique on this agent; "service:<service id>" when not given
    std::string name;
    std::string notes;
    std::string service_id;       // empty: a check of the node
    Source source = Source::api;  // Other agents know only `node_writer`.
    CheckKind kind = CheckKind::ttl;

    std::string http;  // URL
    std::string method = "GET";
    HeaderFields header;
    std::string body;
    std::vector<int> expected_status;  // empty: 2xx passes, 429 warns
    std::string body_match;            // regular expression the body must contain; empty: any
    bool disable_redirects = false;
    bool tls_skip_verify = false;
    std::string tls_server_name;
    std::string tcp;  // "host:port"
    bool tcp_use_tls = false;
    std::vector<std::string> args;  // script
    std::string systemd;            // a unit, such as "postgresql.service"

    std::chrono::milliseconds ttl{0};
    std::chrono::milliseconds interval{0};
    std::chrono::milliseconds timeout{0};
    std::chrono::milliseconds start_period{0};  // failures do not count before
    int success_before_passing = 0;             // rise: further successes needed
    int failures_before_warning = 0;
    int failures_before_critical = 0;      // fall
    std::optional<Health> initial_status;  // Consul's default: critical
    std::chrono::milliseconds deregister_critical_after{0};
    std::size_t output_bytes_max = 4096;

    // New members come last: see Packer.
    std::string tag;   // the check decides about this tag of its service, not about its health
    std::string udp;   // "host:port"
    std::string grpc;  // "host:port" or "host:port/service"
    bool grpc_use_tls = false;
    std::string h2ping;  // "host:port"
    bool h2ping_use_tls = true;
    std::string alias_service;        // an id; empty: only the node counts
    std::string alias_node;           // empty: this one
    std::string docker_container_id;  // or its name; `args` is the command

    bool operator==(const CheckDefinition&) const = default;
};

// clang-format off
constexpr auto fields_of(const CheckDefinition*) {
    using C = CheckDefinition;
    constexpr auto http = CheckKind::http;
    constexpr auto tcp = CheckKind::tcp;
    constexpr auto ttl = CheckKind::ttl;
    constexpr auto script = CheckKind::script;
    constexpr auto systemd = CheckKind::systemd;
    constexpr auto grpc = CheckKind::grpc;
    constexpr auto h2ping = CheckKind::h2ping;
    constexpr auto alias = CheckKind::alias;
    return std::tuple{
        Field{&C::id, {"id", "CheckID", "id"}, {.max = name_bytes_max}},
        Field{&C::name, {"name", "Name", "name"}, {.max = name_bytes_max}},
        Field{&C::notes, {"notes", "Notes", "notes"}, {.max = check_bytes_max}},
        Field{&C::service_id, {"", "ServiceID", "serviceId"}, {.max = name_bytes_max}},
        Field{&C::tag, {"tag", "Tag", "tag"}, {.max = 255}},
        Field{&C::interval, {"interval", "Interval", "interval"}, {.min = 1}},
        Field{&C::timeout, {"timeout", "Timeout", "timeout"}},
        Field{&C::deregister_critical_after,
              {"deregister_critical_after", "DeregisterCriticalServiceAfter",
               "deregisterCriticalAfter"}},

        Field{&C::http, {"http", "HTTP", "http"},
              {.max = 2048, .text = url_text, .kind = http, .missing = "HTTP URL is missing"}},
        Field{&C::header, {"header", "Header", "header"},
              {.max = 16 << 10, .entries_max = 64, .secret = true, .kind = http}},
        Field{&C::method, {"method", "Method", "method"}, {.max = 32, .kind = http}},
        Field{&C::body, {"body", "Body", "body"}, {.max = 16 << 10, .secret = true, .kind = http}},
        Field{&C::expected_status, {"expected_status", "ExpectedStatus", "expectedStatus"},
              {.max = 599, .min = 100, .entries_max = 100, .kind = http}},
        Field{&C::body_match, {"body_match", "BodyMatch", "bodyMatch"},
              {.max = Pattern::bytes_max, .text = pattern_text, .kind = http}},
        Field{&C::tls_server_name, {"tls_server_name", "TLSServerName", "tlsServerName"},
              {.max = 253, .kind = http}},
        Field{&C::tls_skip_verify, {"tls_skip_verify", "TLSSkipVerify", "tlsSkipVerify"},
              {.kind = http}},
        Field{&C::disable_redirects, {"disable_redirects", "DisableRedirects", "disableRedirects"},
              {.kind = http}},

        Field{&C::tcp, {"tcp", "TCP", "tcp"},
              {.max = 300, .text = address_text, .kind = tcp, .missing = "TCP address is missing"}},
        Field{&C::tcp_use_tls, {"tcp_use_tls", "TCPUseTLS", "tcpUseTls"}, {.kind = tcp}},
        Field{&C::udp, {"udp", "UDP", "udp"},
              {.max = 300, .text = address_text, .kind = CheckKind::udp,
               .missing = "UDP address is missing"}},
        Field{&C::grpc, {"grpc", "GRPC", "grpc"},
              {.max = 1024, .text = grpc_text, .kind = grpc, .missing = "GRPC address is missing"}},
        Field{&C::grpc_use_tls, {"grpc_use_tls", "GRPCUseTLS", "grpcUseTls"}, {.kind = grpc}},
        Field{&C::h2ping, {"h2ping", "H2PING", "h2ping"},
              {.max = 300, .text = address_text, .kind = h2ping,
               .missing = "H2PING address is missing"}},
        Field{&C::h2ping_use_tls, {"h2ping_use_tls", "H2PingUseTLS", "h2pingUseTls"},
              {.kind = h2ping}},
        Field{&C::alias_service, {"alias_service", "AliasService", "aliasService"},
              {.max = name_bytes_max, .kind = alias, .missing = "AliasService is missing"}},
        Field{&C::alias_node, {"alias_node", "AliasNode", "aliasNode"},
              {.max = name_bytes_max, .kind = alias, .missing = "AliasNode is missing"}},
        Field{&C::docker_container_id,
              {"docker_container_id", "DockerContainerID", "dockerContainerId"},
              {.max = 255, .text = container_text, .kind = CheckKind::docker,
               .missing = "DockerContainerID is missing"}},
        Field{&C::ttl, {"ttl", "TTL", "ttl"},
              {.min = 1, .kind = ttl, .missing = "TTL must be > 0 for TTL checks"}},
        Field{&C::systemd, {"systemd", "OSService", "systemd"},
              {.max = 255, .text = unit_text, .kind = systemd, .missing = "OSService is missing"}},
        Field{&C::args, {"args", "ScriptArgs", "args"},
              {.max = check_bytes_max, .entries_max = 256, .secret = true, .kind = script,
               .missing = "ScriptArgs is empty"}},

        Field{&C::start_period, {"start_period", "StartPeriod", "startPeriod"}},
        Field{&C::success_before_passing,
              {"rise", "SuccessBeforePassing", "successBeforePassing", "success_before_passing"},
              {.max = 1000}},
        Field{&C::failures_before_warning,
              {"failures_before_warning", "FailuresBeforeWarning", "failuresBeforeWarning"},
              {.max = 1000}},
        Field{&C::failures_before_critical,
              {"fall", "FailuresBeforeCritical", "failuresBeforeCritical",
               "failures_before_critical"},
              {.max = 1000}},
        Field{&C::initial_status, {"initial_status", "Status", "initialStatus"}},
        Field{&C::output_bytes_max, {"output_bytes_max", "OutputMaxSize", "outputBytesMax"},
              {.max = output_bytes_kept_max}},
    };
}
// clang-format on

// The kind that follows from the first field with a target.
CheckKind kind_of(const CheckDefinition& check);

struct CheckStatus {
    Health health = Health::critical;
    std::string output;

    bool operator==(const CheckStatus&) const = default;
};

// A check as everyone sees it.
struct Check {
    CheckDefinition definition;
    CheckStatus status;

    bool operator==(const Check&) const = default;
};

}  // namespace agent
