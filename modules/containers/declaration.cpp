#include "modules/containers/declaration.hpp"

#include "agent/base/config/spelling.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"
#include "modules/containers/container.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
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
// By default, Traefik gives a service without its tags a route, which asks for no password.
constexpr const char* without_traefik = "traefik.enable=false";
constexpr std::array check_kinds{"http", "https", "cmd", "script", "ttl", "tcp", "grpc"};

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

std::string name_setting(std::string key) {
    for (char& c : key)
        if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    return std::string(registrator_prefix) + key;
}

bool is_check_setting(std::string_view key) {
    constexpr std::array<std::string_view, 15> known{"http",
                                                     "https",
                                                     "tcp",
                                                     "grpc",
                                                     "ttl",
                                                     "script",
                                                     "cmd",
                                                     "interval",
                                                     "timeout",
                                                     "http_method",
                                                     "https_method",
                                                     "grpc_use_tls",
                                                     "tls_skip_verify",
                                                     "initial_status",
                                                     "deregister_after"};
    return std::ranges::find(known, key) != known.end();
}

// "roster.checks" or "roster.healthcheck=/up", but not "roster.check-listener=false".
bool is_misspelt_check(const std::string& key, std::string_view value) {
    if (key == "roster.check" || key.starts_with("roster.meta.") ||
        !sources::is_roster_label(key) || value.empty())
        return false;
    return config::edit_distance(key, "roster.check") <= 2 ||
           (key.find("check") != std::string::npos && value.starts_with('/'));
}

// Counts the typing errors between a key and the nearest one that asks registrator for a check.
std::size_t distance_to_check(std::string_view key) {
    auto distance = std::string_view::npos;
    for (const auto* kind : check_kinds)
        distance = std::min(distance, config::edit_distance(key, std::string("check_") + kind));
    return distance;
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

// Keeps the first fault of a service, and goes on.
class DeclarationReader {
public:
    DeclarationReader(const Container& container,
                      const DeclarationRules& rules,
                      sources::LeftOut& left_out)
        : container_(container), labels_(container.labels), rules_(rules), left_out_(left_out) {}

    coord::Parsed<Declaration> read() {
        const auto ignore = find_label(labels_, "roster.ignore");
        if (sources::parse_switch(ignore) == true) return {Declaration(), {}};
        if (!ignore.empty() && !sources::parse_switch(ignore).has_value())
            fail(name_wrong_label("roster.ignore", "true or false"));
        ServiceDefinition service;
        fail(sources::read_labels(labels_,
                                  {"roster.port",
                                   "roster.check",
                                   "roster.id",
                                   "roster.network",
                                   "roster.ignore",
                                   "roster.warm_up"},
                                  ',',
                                  service,
                                  left_out_));
        if (!fault_.empty()) return {{}, fault_};
        read_warm_up(service);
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
            fail("its label roster.name is missing or empty" +
                 (left_out_.empty() ? "" : "; " + left_out_.text()));
        fail(refusal_);
        if (!fault_.empty() && services_.empty()) return {{}, fault_};
        if (!fault_.empty()) left_out_.add(fault_);
        return {Declaration{std::move(services_), std::move(check_faults_)}, {}};
    }

private:
    void fail(std::string fault) {
        if (fault_.empty()) fault_ = std::move(fault);
    }

    void read_warm_up(ServiceDefinition& service) {
        const auto text = sources::find_label(labels_, "roster.warm_up");
        const auto time = net::parse_duration(text);
        if (time && *time <= warm_up_max)
            service.warm_up = *time;
        else if (!text.empty())
            left_out_.add(
                name_wrong_label("roster.warm_up", "a duration of at most 24h, such as 60s"));
    }

    // ---- addresses and ports

    [[nodiscard]] bool is_on_host_network() const { return container_.network_mode == "host"; }
    [[nodiscard]] bool needs_publishing() const {
        return !rules_.config.uses_own_address && !is_on_host_network();
    }

    [[nodiscard]] bool has_host_port(const ContainerPort& port) const {
        const bool is_routed = port.host_port == 0 && container_.status == "running";
        return needs_publishing() && !is_routed;
    }
    [[nodiscard]] std::uint16_t number_for_clients(const ContainerPort& port) const {
        return has_host_port(port) ? port.host_port : port.number;
    }

    coord::Fallible check_port(const ContainerPort& port) const {
        if (!needs_publishing()) return {};
        if (!port.is_published)
            return coord::failure("its port " + name_port(port) + " is not published");
        if (net::is_loopback_host(port.host_address) && !net::is_loopback_host(rules_.node_address))
            return coord::failure("its port " + name_port(port) + " is published only on " +
                                  port.host_address);
        return {};
    }

    [[nodiscard]] std::vector<ContainerPort> usable_ports() const {
        auto ports = container_.ports;
        std::erase_if(ports, [&](const auto& port) { return check_port(port).failed(); });
        return ports;
    }

    void fail_for_lack_of_port() {
        for (const auto& port : container_.ports)
            if (port.is_published) fail(check_port(port).why());
        fail(needs_publishing() ? "it publishes no port" : "it exposes no port: set roster.port");
    }

    // Returns the port that the label names, with its binding. Without a protocol, TCP comes first.
    [[nodiscard]] coord::Parsed<ContainerPort> named_port(const std::string& key) const {
        const auto text = find_label(labels_, key);
        const auto named = parse_port(text);
        if (!named) return {{}, name_wrong_label(key, "a port from 1 to 65535")};
        const bool is_exact = text.find('/') != std::string::npos;
        const auto& ports = container_.ports;
        const auto found = std::ranges::find_if(ports, [&](const auto& port) {
            return port.number == named->number && (!is_exact || port.is_udp == named->is_udp);
        });
        const auto outer = std::ranges::find(ports, named->number, &ContainerPort::host_port);
        if (found == ports.end() && outer != ports.end() && needs_publishing())
            return {{},
                    name_wrong_label(key, "the port inside the container, " + name_port(*outer))};
        const auto port = found == ports.end() ? *named : *found;
        if (const auto usable = check_port(port); usable.failed()) return {{}, usable.why()};
        return {port, {}};
    }

    std::optional<ContainerPort> chosen_port() {
        if (!find_label(labels_, "roster.port").empty()) {
            const auto port = named_port("roster.port");
            fail(port.error);
            return port.value;
        }
        for (const auto& [key, value] : labels_) {
            if (!is_traefik_port(key)) continue;
            if (auto port = named_port(key); port.value) return port.value;
        }
        return std::nullopt;
    }

    std::string own_address() {
        const auto& addresses = container_.addresses;
        const auto network = find_label(labels_, "roster.network");
        auto found = addresses.find(network.empty() ? container_.network_mode : network);
        if (found == addresses.end() && network.empty()) found = addresses.begin();
        if (found != addresses.end()) return found->second;
        if (container_.status == "running")
            fail(network.empty() ? "it has no address"
                                 : "it has no address in the network of roster.network");
        return {};
    }

    void place(ServiceDefinition& service, const ContainerPort& port) {
        service.port = number_for_clients(port);
        if (has_host_port(port)) {
            service.address = port.host_address;
            // In a container, the host's loopback address would lead to that container itself.
            if (service.address.empty() && net::is_loopback_host(rules_.node_address))
                service.address = container_.gateway;
        } else if (!is_on_host_network()) {
            service.address = own_address();
            if (needs_publishing() && port.host_address == "::" &&
                service.address.find(':') == std::string::npos)
                fail("its port " + name_port(port) + " is routed only for IPv6");
        }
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
        if (port)
            add_at(std::move(service), *port);
        else if (!usable.empty())
            add_at(std::move(service), usable.front());
    }

    void add_at(ServiceDefinition service, const ContainerPort& port) {
        service.id = find_label(labels_, "roster.id");
        if (!is_usable_id(service.id, "roster.id")) service.id = container_.name;
        place(service, port);
        add_checks(service);
        add_traefik_tags(service);
        add(std::move(service));
    }

    bool is_usable_id(const std::string& id, std::string_view label) {
        constexpr std::size_t id_bytes_max = 1000;  // The ids of its checks are longer.
        if (id.size() <= id_bytes_max) return !id.empty();
        left_out_.add(name_wrong_label(label, fmt::format("at most {} bytes long", id_bytes_max)));
        return false;
    }

    void fail_check(const ServiceDefinition& service, const std::string& why) {
        left_out_.add(why);
        check_faults_.emplace(service.id, why);
    }

    void add_checks(ServiceDefinition& service) {
        for (const auto& [key, value] : labels_) {
            if (is_misspelt_check(key, value))
                fail_check(service,
                           fmt::format("unknown label {:.80}{}",
                                       key,
                                       config::suggestion(key, {"roster.check"})));
        }
        for (const auto& word : sources::split_list(find_label(labels_, "roster.check"), ',')) {
            CheckDefinition check;
            check.interval = label_check_interval;
            check.kind = word == "tcp" ? CheckKind::tcp : CheckKind::http;
            if (word == "tcp")
                check.tcp = target_of(service);
            else
                check.http = word.starts_with('/') ? "http://" + target_of(service) + word : word;
            const bool is_url = check.http.find("://") != std::string::npos;
            if ((word != "tcp" && !is_url) || !find_fault(check).empty())
                fail_check(
                    service,
                    name_wrong_label("roster.check", "a path such as /health, tcp or a URL"));
            else if (service.checks.size() + 1 >=
                     checks_per_service_max)  // One is the container's.
                left_out_.add("label roster.check has too many checks");
            else
                service.checks.push_back(std::move(check));
        }
    }

    // Traefik connects to the port in such a tag, at the service's address. If only a wrong tag were
    // left out, Traefik would send its requests to another port.
    void add_traefik_tags(ServiceDefinition& service) {
        auto tags = labels_;
        std::erase_if(tags, [](const auto& one) { return !one.first.starts_with("traefik."); });
        const auto leave_out = [&](const std::string& prefix) {
            std::erase_if(tags, [&](const auto& one) { return one.first.starts_with(prefix); });
        };
        std::map<std::string, bool> has_good_port;  // by "traefik.http." and the like
        for (const auto& [key, value] : labels_) {
            if (!is_traefik_port(key) || !needs_publishing()) continue;
            const auto port = named_port(key);
            has_good_port[key.substr(0, key.find('.', key.find('.') + 1) + 1)] |=
                port.value.has_value();
            if (port.value) {
                tags[key] = std::to_string(number_for_clients(*port.value));
                continue;
            }
            leave_out(
                key.substr(0, key.size() - std::string_view("loadbalancer.server.port").size()));
            left_out_.add("labels for Traefik are left out: " + port.error);
        }
        bool is_routed = has_good_port.empty();
        for (const auto& [protocol, is_good] : has_good_port) {
            if (!is_good) leave_out(protocol);
            is_routed = is_routed || is_good;
        }
        if (!is_routed) {
            service.tags.emplace_back(without_traefik);
            return;
        }
        for (const auto& [key, value] : tags)
            service.tags.push_back(fmt::format("{}={}", key, value));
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
            service.id = choose_id(find_label(settings, "id"), port);
            for (auto& tag : sources::split_list(find_label(settings, "tags"), ','))
                service.tags.push_back(std::move(tag));
            place(service, port);
            add_registrator_check(service, settings);
            add_checks(service);
            // Traefik refuses a router that several services define.
            if (services_.empty()) add_traefik_tags(service);
            add_registrator_meta(service, settings);
            note_other_ports(service, port);
            add(std::move(service));
        }
        for (const auto& key : container_.withheld)
            left_out_.add(fmt::format("{:.80} may be a secret, and is left out", key),
                          Severity::notice);
    }

    std::string choose_id(const std::string& given, const ContainerPort& port) {
        const auto suffix = fmt::format(":{}{}", port.number, port.is_udp ? ":udp" : "");
        if (!is_usable_id(given, "SERVICE_ID")) return rules_.node + ":" + container_.name + suffix;
        if (!ids_.contains(given)) return given;
        left_out_.add(
            fmt::format("another port has its SERVICE_ID, so the id of port {} ends with {}",
                        name_port(port),
                        suffix),
            Severity::notice);
        return given + suffix;
    }

    // The settings of a check are no metadata: a command or a path may have a password.
    void add_registrator_meta(ServiceDefinition& service, const Labels& settings) {
        constexpr std::string_view check = "check_";
        for (const auto& [key, value] : settings) {
            if (key == "name" || key == "id" || key == "tags" || key == "ignore") continue;
            const auto unknown = fmt::format("unknown label {:.80}", name_setting(key));
            // Any other variable may be the program's own, such as SERVICE_CHECK_UPDATES.
            if (!value.empty() && distance_to_check(key) == 1)
                fail_check(service, unknown);
            else if (!key.starts_with(check))
                sources::add_meta(name_setting(key), {key, value}, service, left_out_);
            else if (!is_check_setting(key.substr(check.size())))
                left_out_.add(unknown, Severity::notice);
        }
    }

    // Names registrator's labels for a port that the container does not have.
    void note_other_ports(const ServiceDefinition& service, const ContainerPort& port) {
        const auto& ports = container_.ports;
        for (const auto& [label, value] : labels_) {
            if (!asks_for_registration(label) || value.empty()) continue;
            const auto key = label.substr(registrator_prefix.size());
            const auto named = parse_port(key.substr(0, key.find('_')));
            if (!named || std::ranges::count(ports, named->number, &ContainerPort::number) > 0)
                continue;
            const auto why = name_wrong_label(label, "for a port inside the container");
            if (named->number == port.host_port &&
                distance_to_check(key.substr(key.find('_') + 1)) <= 1)
                fail_check(service, why);
            else if (std::ranges::count(ports, named->number, &ContainerPort::host_port) == 0 ||
                     named->number == port.host_port)
                left_out_.add(why, Severity::notice);
        }
    }

    // Returns the value of a check's setting, or nothing if it is missing or wrong.
    template <class Parse>
    auto read_setting(const Labels& settings,
                      const std::string& key,
                      Parse parse,
                      std::string_view expected) {
        const auto text = find_label(settings, "check_" + key);
        const auto value = parse(text);
        if (!text.empty() && !value.has_value())
            left_out_.add(name_wrong_label(name_setting("check_" + key), expected));
        return value;
    }

    void add_registrator_check(ServiceDefinition& service, const Labels& settings) {
        const auto get = [&](const std::string& key) {
            return find_label(settings, "check_" + key);
        };
        const auto duration = [&](const std::string& key, std::chrono::milliseconds otherwise) {
            const auto value = read_setting(settings, key, net::parse_duration, "like 10s");
            return value.value_or(otherwise);
        };
        const auto is_on = [&](const std::string& key) {
            return read_setting(settings, key, sources::parse_switch, "true or false") == true;
        };
        const auto* given =
            std::ranges::find_if(check_kinds, [&](auto one) { return !get(one).empty(); });
        if (given == check_kinds.end()) return;
        const std::string kind = *given;
        CheckDefinition check;
        if (kind.starts_with("http")) {
            check.kind = CheckKind::http;
            check.http = kind + "://" + target_of(service) + get(kind);
            if (!get(kind + "_method").empty()) check.method = get(kind + "_method");
        } else if (kind == "cmd") {
            check.kind = CheckKind::docker;
            check.docker_container_id = container_.name;
            check.args = {"/bin/sh", "-c", get("cmd")};
        } else if (kind == "script") {
            check.kind = CheckKind::script;
            const auto script = with_value(get("script"), "$SERVICE_IP", host_of(service));
            check.args = {
                "/bin/sh", "-c", with_value(script, "$SERVICE_PORT", std::to_string(service.port))};
        } else if (kind == "ttl") {
            check.ttl = duration("ttl", {});
        } else if (kind == "tcp") {
            check.kind = CheckKind::tcp;
            check.tcp = target_of(service);
        } else {
            check.kind = CheckKind::grpc;
            check.grpc = target_of(service);
            check.grpc_use_tls = is_on("grpc_use_tls");
        }
        if (is_polled(check.kind)) check.interval = duration("interval", label_check_interval);
        check.tls_skip_verify = is_on("tls_skip_verify");
        check.timeout = duration("timeout", {});
        check.initial_status =
            read_setting(settings, "initial_status", parse_health, "passing, warning or critical");
        if (find_fault(check).empty())
            service.checks.push_back(std::move(check));
        else
            fail_check(service,
                       "label " + name_setting("check_" + kind) + " does not define a valid check");
    }

    // A service that is too large loses all its tags: a part of Traefik's could be a route without
    // its password.
    void fit_tags(ServiceDefinition& service) {
        if (validate(service).empty()) return;
        auto without = service;
        without.tags = {};
        if (std::ranges::find(service.tags, "udp") != service.tags.end()) without.tags = {"udp"};
        const auto is_of_traefik = [](const auto& tag) { return tag.starts_with("traefik."); };
        if (std::ranges::any_of(service.tags, is_of_traefik))
            without.tags.emplace_back(without_traefik);
        if (!validate(without).empty()) return;
        service = std::move(without);
        left_out_.add("its tags are left out: with them, the service is larger than 64 KiB");
    }

    void add(ServiceDefinition service) {
        complete(service);
        fit_tags(service);
        fail(validate(service));
        if (fold_case(service.name) == servers_service)
            fail("the name " + service.name + " is reserved for Roster's servers");
        if (!ids_.insert(service.id).second) fail("several of its ports have the same id");
        if (fault_.empty())
            services_.push_back(std::move(service));
        else
            refusal_ = std::exchange(fault_, {});
    }

    const Container& container_;
    const Labels& labels_;
    const DeclarationRules& rules_;
    sources::LeftOut& left_out_;
    std::vector<ServiceDefinition> services_;
    std::set<std::string> ids_;  // of these
    std::map<std::string, std::string> check_faults_;
    std::string fault_;
    std::string refusal_;  // the fault of an earlier service
};

}  // namespace

coord::Parsed<Declaration> read_declaration(const Container& container,
                                            const DeclarationRules& rules,
                                            sources::LeftOut& left_out) {
    return DeclarationReader(container, rules, left_out).read();
}

}  // namespace agent::containers
