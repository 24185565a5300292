#include "modules/containers/container.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/unquoted.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/parsed.hpp"
#include "modules/containers/secret_values.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::containers {
namespace {

constexpr std::size_t health_output_bytes_max = 512;

// Returns 0 for anything but a number from 0 to `max`.
std::int64_t to_number(std::string_view text, std::int64_t max) {
    const auto number = net::parse_decimal(text).value_or(0);
    return number < 0 || number > max ? 0 : number;
}

// "15", "SIGQUIT", "quit", "SIGRTMIN+3"
std::int64_t to_signal(std::string_view text) {
    auto name = fold_case(text);
    if (name.starts_with("sig")) name.erase(0, 3);
    if (name.starts_with("rtmin+")) return 34 + to_number(name.substr(6), NSIG);
    for (int signal = 1; signal < NSIG; ++signal) {
        const auto* known = ::sigabbrev_np(signal);
        if (known != nullptr && fold_case(known) == name) return signal;
    }
    return name.empty() ? SIGTERM : to_number(name, NSIG);
}

// Go writes the year 1 for "never".
std::int64_t to_time(std::string_view text) {
    return std::max<std::int64_t>(net::parse_date(text).value_or(0), 0);
}

void select_labels(const JsonReader& config, Container& out) {
    sources::Labels all;
    for (const auto& variable : config.get<std::vector<std::string>>("Env")) {
        const auto equals = variable.find('=');
        if (variable.starts_with(registrator_prefix) && equals != std::string::npos)
            all[variable.substr(0, equals)] = variable.substr(equals + 1);
    }
    for (auto& [key, value] : config.get<sources::Labels>("Labels")) all[key] = std::move(value);
    for (auto& [key, value] : all) value = std::string(unquoted(value));
    // An image that Compose has built has the name of its service, too.
    if (!all.contains("com.docker.compose.container-number")) all.erase(compose_service_label);
    const bool is_of_registrator =
        !all.contains("roster.name") && std::ranges::any_of(all, [](const auto& label) {
            return asks_for_registration(label.first) && !label.second.empty();
        });
    const auto declares = [&](const auto& label) {
        const auto& key = label.first;
        if (key.starts_with(registrator_prefix)) return is_of_registrator;
        return sources::is_roster_label(key) || key == compose_service_label;
    };
    // `docker compose run` starts a command with the labels of its service.
    const bool is_one_off = sources::find_label(all, "com.docker.compose.oneoff") == "True";
    if (is_one_off || std::ranges::none_of(all, declares)) return;
    for (const auto& label : all) {
        const auto& [key, value] = label;
        if (!declares(label) && !key.starts_with("traefik.")) continue;
        const bool is_metadata = key.starts_with(registrator_prefix) && !asks_for_registration(key);
        if (is_metadata && may_be_secret(key, value))
            out.withheld.push_back(key);
        else
            out.labels.insert(label);
    }
}

// Podman calls a container with --no-healthcheck "reset" for ever. One whose check has not begun
// may have no health at all.
void mend_health(const JsonReader& config, Container& out) {
    const auto test = config.inner("Healthcheck").get<std::vector<std::string>>("Test");
    const auto kind = test.empty() ? "" : test.front();
    if (kind == "NONE" || out.health == "none")
        out.health.clear();
    else if (out.health.empty() && kind.starts_with("CMD"))
        out.health = "starting";
}

void read_state(const JsonReader& state, Container& out) {
    out.status = state.text("Status");
    const auto* code = state.find("ExitCode");  // Podman writes -1 if it does not know it.
    if (code != nullptr && code->is_int64()) out.exit_code = code->get_int64() & 0xFF;
    out.is_oom_killed = state.flag("OOMKilled");
    out.started_ms = to_time(state.text("StartedAt"));
    out.finished_ms = to_time(state.text("FinishedAt"));
    const auto health = state.inner("Health");
    out.health = health.text("Status");
    if (health.list("Log").empty()) return;
    const JsonReader last(health.list("Log").back(), state.error());
    // After its own restart, Docker calls the containers that have lived on "starting".
    if (out.health == "starting" && last.has("ExitCode") && *last.find("ExitCode") == 0 &&
        to_time(last.text("Start")) > out.started_ms)
        out.health = "healthy";
    if (out.health != "unhealthy") return;
    const auto output = last.text("Output");
    const auto end = std::min(output.find_last_not_of(" \r\n") + 1, health_output_bytes_max);
    out.health_output = coord::printable(output.substr(0, end));
}

// Of several bindings, takes the one that most clients can reach.
void read_bindings(const JsonReader& ports, std::string_view key, ContainerPort& port) {
    const auto rank = [](const std::string& address) {
        if (address.empty()) return 0;
        if (net::is_loopback_host(address)) return 3;
        return address.find(':') == std::string::npos ? 1 : 2;
    };
    int best = 4;
    for (const auto& each : ports.list(key)) {
        const JsonReader binding(each, ports.error());
        auto address = binding.text("HostIp");
        if (address == "0.0.0.0") address.clear();
        if (rank(address) >= best) continue;
        best = rank(address);
        port.is_published = true;
        port.host_port =
            static_cast<std::uint16_t>(to_number(binding.text("HostPort"), UINT16_MAX));
        port.host_address = address == "::" && port.host_port != 0 ? "" : address;
    }
}

// A running container has its real bindings. An internal network grants none of those asked for.
std::vector<ContainerPort> read_ports(const JsonReader& in, bool is_running) {
    std::map<std::pair<bool, std::uint16_t>, ContainerPort> found;
    const auto add = [&](const JsonReader& ports, bool has_bindings) {
        for (const auto& key : ports.keys()) {
            const auto number =
                static_cast<std::uint16_t>(to_number(key.substr(0, key.find('/')), UINT16_MAX));
            if (number == 0 || key.ends_with("/sctp")) continue;
            const bool is_udp = key.ends_with("/udp");
            auto& port = found[{is_udp, number}];
            port.number = number;
            port.is_udp = is_udp;
            if (has_bindings) read_bindings(ports, key, port);
        }
    };
    add(in.inner("Config").inner("ExposedPorts"), false);
    add(in.inner("HostConfig").inner("PortBindings"), !is_running);
    add(in.inner("NetworkSettings").inner("Ports"), true);
    std::vector<ContainerPort> ports;
    ports.reserve(found.size());
    for (auto& [key, port] : found) ports.push_back(std::move(port));
    return ports;
}

Container read_container(const JsonReader& in) {
    Container out{.id = in.text("Id"), .name = in.text("Name")};
    if (out.name.starts_with('/')) out.name.erase(0, 1);
    const auto config = in.inner("Config");
    out.image = config.text("Image");
    select_labels(config, out);
    out.stop_signal = to_signal(config.text("StopSignal"));
    read_state(in.inner("State"), out);
    mend_health(config, out);
    if (out.name.empty()) in.wrong("Name", "a name");
    if (out.status.empty()) in.wrong("State.Status", "a state");
    out.restart_count = in.number("RestartCount", 0, INT32_MAX);
    const auto host = in.inner("HostConfig");
    const auto policy = host.inner("RestartPolicy").text("Name");
    out.has_restart_policy = !policy.empty() && policy != "no";
    out.network_mode = host.text("NetworkMode");
    const auto networks = in.inner("NetworkSettings").inner("Networks");
    for (const auto& name : networks.keys()) {
        auto address = networks.inner(name).text("IPAddress");
        if (address.empty()) address = networks.inner(name).text("GlobalIPv6Address");
        if (net::is_ip_address(address)) out.addresses[name] = std::move(address);
        const auto gateway = networks.inner(name).text("Gateway");
        if (net::is_ip_address(gateway) && (out.gateway.empty() || name == out.network_mode))
            out.gateway = gateway;
    }
    out.ports = read_ports(in, out.status == "running");
    return out;
}

}  // namespace

bool asks_for_registration(std::string_view key) {
    if (!key.starts_with(registrator_prefix)) return false;
    key.remove_prefix(registrator_prefix.size());
    const auto digits = key.find_first_not_of("0123456789");
    if (digits != 0 && digits != std::string_view::npos && key[digits] == '_')
        key.remove_prefix(digits + 1);
    const auto word = fold_case(key);
    return word == "name" || word == "tags" || word == "id" || word == "ignore" ||
           word.starts_with("check_");
}

bool is_container_id(std::string_view text) {
    return !text.empty() && text.size() <= 128 && text.front() != '.' &&
           std::ranges::all_of(text, coord::is_unreserved);
}

coord::Parsed<Container> parse_container(std::string_view json) {
    return decode_json<Container>(json, read_container);
}

coord::Parsed<ContainerEvent> parse_event(std::string_view json) {
    return decode_json<ContainerEvent>(json, [](const JsonReader& in) {
        const auto actor = in.inner("Actor");
        const auto attributes = actor.inner("Attributes");
        auto id = in.text("Type") == "network" ? attributes.text("container") : actor.text("ID");
        // For Podman, the actor of "connect" and "disconnect" is the container.
        if (id.empty() && in.text("Action").ends_with("connect")) id = actor.text("ID");
        if (!id.empty() && !is_container_id(id)) in.wrong("Actor.ID", "an id");
        return ContainerEvent{.id = id,
                              .action = in.text("Action"),
                              .time_ms = in.number("timeNano") / 1'000'000,
                              .signal = to_number(attributes.text("signal"), NSIG),
                              .exit_code = to_number(attributes.text("exitCode"), 255)};
    });
}

coord::Parsed<std::map<std::string, std::string>> parse_container_list(std::string_view json) {
    boost::system::error_code malformed;
    const auto list = boost::json::parse(json, malformed);
    if (malformed || !list.is_array()) return {{}, "not a list in JSON"};
    std::map<std::string, std::string> states;
    std::string error;
    for (const auto& each : list.get_array()) {
        const JsonReader in(each, error);
        if (!is_container_id(in.text("Id"))) in.wrong("Id", "an id");
        const auto status = in.text("Status");  // "Up 5 minutes (healthy)"
        const auto health = status.ends_with(')') ? status.rfind('(') : std::string::npos;
        states[in.text("Id")] = in.text("State") + status.substr(std::min(health, status.size()));
        // From 5.6 on, Podman says this nowhere else.
        if (status == "Stopping") states[in.text("Id")] = "stopping";
    }
    if (!error.empty()) return {{}, error};
    return {std::move(states), {}};
}

}  // namespace agent::containers
