#pragma once
// A container's state, ports and labels, and their parser for Docker's and Podman's API.
//
// Fed by:  EngineWatch, with the engine's replies.
// Read by: FollowedContainers; the root helper sends it to the agent as JSON.
// Thread:  any; values and pure functions.
// Holds:   a Container has only the labels and variables that can declare a service, without the
//          quotes of an env file. Metadata that may be a secret is not among them.
// Fails:   an error message: see Parsed. Unknown fields are skipped.
// Source:  Docker Engine API 1.41 to 1.52, which Podman serves too.

#include "agent/base/model/field.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent::containers {

inline constexpr const char* compose_service_label = "com.docker.compose.service";
inline constexpr std::string_view registrator_prefix = "SERVICE_";

struct ContainerPort {
    std::uint16_t number = 0;  // inside the container
    bool is_udp = false;
    bool is_published = false;
    std::string host_address = {};  // empty: all of the host's
    // 0 while it runs: its network is routed, so the port is open on the container's own address.
    std::uint16_t host_port = 0;

    bool operator==(const ContainerPort&) const = default;
};

struct Container {
    std::string id = {};
    std::string name = {};
    std::string image = {};
    sources::Labels labels = {};  // with registrator's variables; empty: it declares nothing
    std::vector<std::string> withheld = {};  // the keys of those that may be secrets

    std::string status = {};  // "running", "restarting", "exited", …
    std::string health =
        {};  // "starting", "healthy", "unhealthy", …; empty: it has no health check
    std::string health_output = {};
    std::int64_t exit_code = 0;  // of the last run that has ended
    bool is_oom_killed = false;
    std::int64_t restart_count = 0;
    bool has_restart_policy = false;
    std::int64_t stop_signal = 15;
    std::int64_t started_ms = 0;  // since 1970
    std::int64_t finished_ms = 0;
    std::int64_t told_to_stop_ms = 0;  // 0: not since it started

    std::string network_mode = {};                      // "host", "container:ID", or a network
    std::map<std::string, std::string> addresses = {};  // by network
    std::string gateway = {};                           // of its main network
    std::vector<ContainerPort> ports = {};              // TCP first, then by number

    bool operator==(const Container&) const = default;
};

// The changes since the news with the reader's token.
struct ContainerNews {
    std::int64_t token = 0;
    bool is_whole = false;  // `changed` has all containers
    std::vector<Container> changed = {};
    std::vector<std::string> gone = {};
    std::string fault = {};    // why this may be out of date
    std::string refusal = {};  // why the engine does not describe one of its running containers
};

struct ContainerEvent {
    std::string id;  // empty: it is about no container
    std::string action;
    std::int64_t time_ms = 0;
    std::int64_t signal = 0;     // of "kill"
    std::int64_t exit_code = 0;  // of "die"
};

coord::Parsed<Container> parse_container(std::string_view json);  // /containers/ID/json
coord::Parsed<ContainerEvent> parse_event(std::string_view json);
// Returns the state and health of each container by its id.
coord::Parsed<std::map<std::string, std::string>> parse_container_list(std::string_view json);

// SERVICE_NAME, SERVICE_80_TAGS, … Programs have other variables that begin like these.
bool asks_for_registration(std::string_view key);

// Whether the text can be a container's id. An id is safe in a URL.
bool is_container_id(std::string_view text);

// clang-format off
constexpr auto fields_of(const ContainerPort*) {
    using P = ContainerPort;
    return std::tuple{
        Field{&P::number, {.znode = "number"}},
        Field{&P::is_udp, {.znode = "udp"}},
        Field{&P::is_published, {.znode = "published"}},
        Field{&P::host_address, {.znode = "hostAddress"}},
        Field{&P::host_port, {.znode = "hostPort"}},
    };
}

constexpr auto fields_of(const Container*) {
    using C = Container;
    return std::tuple{
        Field{&C::id, {.znode = "id"}},
        Field{&C::name, {.znode = "name"}},
        Field{&C::image, {.znode = "image"}},
        Field{&C::labels, {.znode = "labels"}},
        Field{&C::withheld, {.znode = "withheld"}},
        Field{&C::status, {.znode = "status"}},
        Field{&C::health, {.znode = "health"}},
        Field{&C::health_output, {.znode = "healthOutput"}},
        Field{&C::exit_code, {.znode = "exitCode"}},
        Field{&C::is_oom_killed, {.znode = "oomKilled"}},
        Field{&C::restart_count, {.znode = "restartCount"}},
        Field{&C::has_restart_policy, {.znode = "restartPolicy"}},
        Field{&C::stop_signal, {.znode = "stopSignal"}},
        Field{&C::started_ms, {.znode = "startedMs"}},
        Field{&C::finished_ms, {.znode = "finishedMs"}},
        Field{&C::told_to_stop_ms, {.znode = "toldToStopMs"}},
        Field{&C::network_mode, {.znode = "networkMode"}},
        Field{&C::addresses, {.znode = "addresses"}},
        Field{&C::gateway, {.znode = "gateway"}},
        Field{&C::ports, {.znode = "ports"}},
    };
}

constexpr auto fields_of(const ContainerNews*) {
    using N = ContainerNews;
    return std::tuple{
        Field{&N::token, {.znode = "token"}},
        Field{&N::is_whole, {.znode = "whole"}},
        Field{&N::changed, {.znode = "changed"}},
        Field{&N::gone, {.znode = "gone"}},
        Field{&N::fault, {.znode = "fault"}},
        Field{&N::refusal, {.znode = "refusal"}},
    };
}
// clang-format on

}  // namespace agent::containers
