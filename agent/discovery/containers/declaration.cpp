#include "agent/discovery/containers/declaration.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/containers/container.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::containers {
namespace {

using sources::find_label;
using sources::Labels;
using sources::name_wrong_label;

constexpr std::chrono::seconds label_check_interval{10};

std::string name_port(const ContainerPort& port) {
    return std::to_string(port.number) + (port.is_udp ? "/udp" : "");
}

std::optional<ContainerPort> parse_port(std::string_view text) {
    const bool is_udp = text.ends_with("/udp");
    if (is_udp || text.ends_with("/tcp")) text.remove_suffix(4);
    const auto number = net::parse_decimal(text);
    if (!number || *number < 1 || *number > UINT16_MAX) return std::nullopt;
    return ContainerPort{static_cast<std::uint16_t>(*number), is_udp};
}

bool is_traefik_port(const std::string& key) {
    return key.starts_with("traefik.") && fold_case(key).ends_with(".loadbalancer.server.port");
}

std::string with_value(std::string text, std::string_view variable, const std::string& value) {
    for (auto at = text.find(variable); at != std::string::npos;
         at = text.find(variable, at + value.size()))
        text.replace(at, variable.size(), value);
    return text;
}

// registrator's keys for one port, in lower case and without their prefix.
struct PortSettings {
    Labels values;
    bool has_own_name = false;
};

PortSettings settings_for(const Labels& labels, std::uint16_t port) {
    Labels own;
    Labels common;
    for (const auto& [label, value] : labels) {
        if (!label.starts_with(registrator_prefix)) continue;
        const auto key = fold_case(label.substr(registrator_prefix.size()));
        const auto end = key.find('_');
        const auto number = net::parse_decimal(key.substr(0, end));
        if (!number || end == std::string::npos)
            common[key] = value;
        else if (*number == port)
            own[key.substr(end + 1)] = value;
    }
    const bool has_own_name = own.contains("name");
    own.merge(common);
    return {std::move(own), has_own_name};
}

// Keeps the first fault, and goes on.
class DeclarationReader {
public:
    DeclarationReader(const Container& container, const DeclarationRules& rules)
        : container_(container), labels_(container.labels), rules_(rules) {}

    coord::Parsed<std::vector<ServiceDefinition>> read() {
        const auto ignore = fold_case(find_label(labels_, "roster.ignore"));
        if (ignore == "true") return {std::move(services_), {}};
        if (!ignore.empty() && ignore != "false")
            fail(name_wrong_label("roster.ignore", "true or false", ignore));
        ServiceDefinition service;
        fail(sources::read_labels(
            labels_,
            {"roster.port", "roster.check", "roster.id", "roster.network", "roster.ignore"},
            ',',
            service));
        const auto has = [&](auto is_wanted) {
            return std::ranges::any_of(labels_, [&](auto& one) { return is_wanted(one.first); });
        };
        const bool is_of_compose =
            rules_.config.registers_compose && labels_.contains(compose_service_label);
        if (!service.name.empty())
            add_labelled(std::move(service));
        else if (has([](const auto& key) { return key.starts_with(registrator_prefix); }))
            add_for_registrator(service);
        else if (is_of_compose)
            add_of_compose(std::move(service));
        else if (ignore.empty() && has(sources::is_roster_label))
            fail("its label roster.name is missing or empty");
        if (!fault_.empty()) return {{}, fault_};
        return {std::move(services_), {}};
    }

private:
    void fail(std::string fault) {
        if (fault_.empty()) fault_ = std::move(fault);
    }

    // ---- addresses and ports

    [[nodiscard]] bool is_on_host_network() const { return container_.network_mode == "host"; }
    [[nodiscard]] bool needs_publishing() const {
        return !rules_.config.uses_own_address && !is_on_host_network();
    }

    [[nodiscard]] std::string find_port_fault(const ContainerPort& port) const {
        if (!needs_publishing()) return {};
        if (!port.is_published) return "its port " + name_port(port) + " is not published";
        if (net::is_loopback_host(port.host_address) && !net::is_loopback_host(rules_.node_address))
            return "its port " + name_port(port) + " is published only on " + port.host_address;
        return {};
    }

    [[nodiscard]] std::vector<ContainerPort> usable_ports() const {
        auto ports = container_.ports;
        std::erase_if(ports, [&](const auto& port) { return !find_port_fault(port).empty(); });
        return ports;
    }

    void fail_for_lack_of_port() {
        for (const auto& port : container_.ports)
            if (port.is_published) fail(find_port_fault(port));
        fail(needs_publishing() ? "it publishes no port" : "it exposes no port: set roster.port");
    }

    // Returns the port that the label names, with its binding. Without a protocol, TCP comes first.
    ContainerPort named_port(const std::string& key) {
        const auto text = find_label(labels_, key);
        const auto named = parse_port(text);
        if (!named) fail(name_wrong_label(key, "a port from 1 to 65535", text));
        if (!named) return {};
        const bool is_exact = text.find('/') != std::string::npos;
        const auto found = std::ranges::find_if(container_.ports, [&](const auto& port) {
            return port.number == named->number && (!is_exact || port.is_udp == named->is_udp);
        });
        if (found != container_.ports.end()) return *found;
        const auto outer =
            std::ranges::find(container_.ports, named->number, &ContainerPort::host_port);
        if (outer != container_.ports.end() && key == "roster.port" && needs_publishing())
            fail(
                name_wrong_label(key, "the port inside the container, " + name_port(*outer), text));
        return *named;
    }

    std::optional<ContainerPort> chosen_port() {
        if (labels_.contains("roster.port")) return named_port("roster.port");
        for (const auto& [key, value] : labels_)
            if (is_traefik_port(key)) return named_port(key);
        return std::nullopt;
    }

    std::string own_address() {
        const auto& addresses = container_.addresses;
        const auto network = find_label(labels_, "roster.network");
        auto found = addresses.find(network.empty() ? container_.network_mode : network);
        if (found == addresses.end() && network.empty()) found = addresses.begin();
        if (found != addresses.end()) return found->second;
        if (container_.status == "running")
            fail("it has no address" + (network.empty() ? "" : " in the network " + network));
        return {};
    }

    void place(ServiceDefinition& service, const ContainerPort& port) {
        fail(find_port_fault(port));
        service.port = needs_publishing() ? port.host_port : port.number;
        if (!is_on_host_network())
            service.address = needs_publishing() ? port.host_address : own_address();
        if (port.is_udp) service.tags.emplace_back("udp");
    }

    [[nodiscard]] std::string host_of(const ServiceDefinition& service) const {
        return service.address.empty() ? rules_.node_address : service.address;
    }
    // A port that is not known yet must still give a valid check.
    [[nodiscard]] std::string target_of(const ServiceDefinition& service) const {
        return net::format({host_of(service), std::max<std::uint16_t>(service.port, 1)});
    }

    // ---- Roster's labels

    void add_labelled(ServiceDefinition service) {
        auto port = chosen_port();
        const auto usable = usable_ports();
        if (!port && usable.empty()) return fail_for_lack_of_port();
        const auto is_other = [&](const auto& one) { return one.number != usable.front().number; };
        if (!port && std::ranges::any_of(usable, is_other)) {
            constexpr std::size_t named_max = 12;
            std::string names;
            for (std::size_t i = 0; i < std::min(usable.size(), named_max); ++i)
                names += name_port(usable[i]) + (i + 1 == usable.size() ? "" : ", ");
            return fail("it has several ports: set roster.port to one of " + names);
        }
        add_at(std::move(service), port ? *port : usable.front());
    }

    void add_of_compose(ServiceDefinition service) {
        service.name = find_label(labels_, compose_service_label);
        const auto port = chosen_port();
        const auto usable = usable_ports();
        const bool is_asked = labels_.contains("roster.port");
        if (port && (is_asked || find_port_fault(*port).empty()))
            add_at(std::move(service), *port);
        else if (!usable.empty())
            add_at(std::move(service), usable.front());
    }

    void add_at(ServiceDefinition service, const ContainerPort& port) {
        service.id = find_label(labels_, "roster.id");
        if (service.id.empty()) service.id = container_.name;
        place(service, port);
        add_checks(service);
        add_traefik_tags(service);
        add(std::move(service));
    }

    void add_checks(ServiceDefinition& service) {
        for (const auto& word : sources::split_list(find_label(labels_, "roster.check"), ',')) {
            auto& check = service.checks.emplace_back();
            check.interval = label_check_interval;
            check.kind = word == "tcp" ? CheckKind::tcp : CheckKind::http;
            if (word == "tcp")
                check.tcp = target_of(service);
            else
                check.http = word.starts_with('/') ? "http://" + target_of(service) + word : word;
            const bool is_url = check.http.find("://") != std::string::npos;
            if ((word != "tcp" && !is_url) || !find_fault(check).empty())
                fail(
                    name_wrong_label("roster.check", "a path such as /health, tcp or a URL", word));
        }
    }

    // Traefik connects to the port in such a tag, at the service's address.
    void add_traefik_tags(ServiceDefinition& service) {
        for (auto [key, value] : labels_) {
            if (!key.starts_with("traefik.")) continue;
            if (is_traefik_port(key) && needs_publishing()) {
                const auto port = named_port(key);
                fail(find_port_fault(port));
                value = std::to_string(port.host_port);
            }
            service.tags.push_back(fmt::format("{}={}", key, value));
        }
    }

    // ---- registrator's labels

    void add_for_registrator(const ServiceDefinition& labelled) {
        const auto ports = usable_ports();
        for (const auto& port : ports) {
            auto [settings, has_own_name] = settings_for(labels_, port.number);
            if (!find_label(settings, "ignore").empty()) continue;
            auto service = labelled;
            service.name = find_label(settings, "name");
            if (service.name.empty()) {
                const auto image = container_.image.substr(0, container_.image.find('@'));
                const auto file = image.substr(image.rfind('/') + 1);
                service.name = file.substr(0, file.find(':'));
            }
            if (ports.size() > 1 && !has_own_name) service.name += fmt::format("-{}", port.number);
            service.id = find_label(settings, "id");
            if (service.id.empty())
                service.id = fmt::format("{}:{}:{}{}",
                                         rules_.node,
                                         container_.name,
                                         port.number,
                                         port.is_udp ? ":udp" : "");
            for (auto& tag : sources::split_list(find_label(settings, "tags"), ','))
                service.tags.push_back(std::move(tag));
            place(service, port);
            add_registrator_check(service, settings);
            add_checks(service);
            // Traefik refuses a router that several services define.
            if (services_.empty()) add_traefik_tags(service);
            for (const auto* key : {"name", "id", "tags"}) settings.erase(key);
            service.meta.merge(settings);
            add(std::move(service));
        }
    }

    void add_registrator_check(ServiceDefinition& service, const Labels& settings) {
        const auto get = [&](const std::string& key) {
            return find_label(settings, "check_" + key);
        };
        const auto duration = [&](const std::string& key, std::chrono::milliseconds otherwise) {
            const auto value = get(key).empty() ? otherwise : net::parse_duration(get(key));
            if (!value) fail(name_wrong_label("SERVICE_CHECK_" + key, "like 10s", get(key)));
            return value.value_or(otherwise);
        };
        CheckDefinition check;
        if (const std::string scheme = get("http").empty() ? "https" : "http";
            !get(scheme).empty()) {
            check.kind = CheckKind::http;
            check.http = scheme + "://" + target_of(service) + get(scheme);
            if (!get(scheme + "_method").empty()) check.method = get(scheme + "_method");
        } else if (!get("cmd").empty()) {
            check.kind = CheckKind::docker;
            check.docker_container_id = container_.name;
            check.args = {"/bin/sh", "-c", get("cmd")};
        } else if (!get("script").empty()) {
            check.kind = CheckKind::script;
            const auto script = with_value(get("script"), "$SERVICE_IP", host_of(service));
            check.args = {
                "/bin/sh", "-c", with_value(script, "$SERVICE_PORT", std::to_string(service.port))};
        } else if (!get("ttl").empty()) {
            check.ttl = duration("ttl", {});
        } else if (!get("tcp").empty()) {
            check.kind = CheckKind::tcp;
            check.tcp = target_of(service);
        } else if (!get("grpc").empty()) {
            check.kind = CheckKind::grpc;
            check.grpc = target_of(service);
            check.grpc_use_tls = fold_case(get("grpc_use_tls")) == "true";
        } else {
            return;
        }
        if (is_polled(check.kind)) check.interval = duration("interval", label_check_interval);
        check.tls_skip_verify = fold_case(get("tls_skip_verify")) == "true";
        check.timeout = duration("timeout", {});
        const auto initial = get("initial_status");
        check.initial_status = parse_health(initial);
        if (!initial.empty() && !check.initial_status)
            fail(name_wrong_label(
                "SERVICE_CHECK_INITIAL_STATUS", "passing, warning or critical", initial));
        service.checks.push_back(std::move(check));
    }

    void add(ServiceDefinition service) {
        complete(service);
        fail(validate(service));
        if (fold_case(service.name) == servers_service)
            fail("the name " + service.name + " is that of Roster's servers");
        if (!ids_.insert(service.id).second) fail("several of its ports have the id " + service.id);
        services_.push_back(std::move(service));
    }

    const Container& container_;
    const Labels& labels_;
    const DeclarationRules& rules_;
    std::vector<ServiceDefinition> services_;
    std::set<std::string> ids_;  // of these
    std::string fault_;
};

}  // namespace

coord::Parsed<std::vector<ServiceDefinition>> read_declaration(const Container& container,
                                                               const DeclarationRules& rules) {
    return DeclarationReader(container, rules).read();
}

}  // namespace agent::containers
