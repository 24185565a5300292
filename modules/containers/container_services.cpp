// Tested by: tests/system/containers_test.py
#include "modules/containers/container_services.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "modules/containers/container.hpp"
#include "modules/containers/engine_watch.hpp"
#include "modules/containers/followed_containers.hpp"
#include "modules/containers/port_trial.hpp"
#include "modules/containers/root_duty.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace agent::containers {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::seconds register_again_every{5};
constexpr std::chrono::milliseconds unseen_probe_every{1'000};
constexpr std::chrono::milliseconds seen_probe_every{5'000};
constexpr std::chrono::milliseconds probe_pause_per_service{10};

std::string container_check_of(const std::string& service_id) {
    return std::string(container_check_prefix) + service_id;
}

}  // namespace

ContainerServices::ContainerServices(asio::io_context& io,
                                     registry::Registrar& registrar,
                                     checks::CheckRunner& runner,
                                     ContainerServicesOptions options)
    : io_(io),
      registrar_(registrar),
      runner_(runner),
      options_(std::move(options)),
      followed_({options_.config, registrar.node().name, registrar.node().address},
                options_.config.socket.empty() ? config::GuardConfig{.hold_max = {}}
                                               : options_.guard) {}

void ContainerServices::start() {
    for (const auto& [id, service] : registrar_.services()) {
        if (service.source != Source::container) continue;
        const auto check = registrar_.checks().get(container_check_of(id));
        followed_.restore(service.definition, check ? check->status : CheckStatus());
    }
    if (!options_.config.socket.empty()) return coord::spawn(io_, "containers", follow());
    followed_.take({.is_whole = true}, options_.clock_ms(), std::chrono::steady_clock::now());
    carry_out();
}

coord::Task<void> ContainerServices::follow() {
    const auto& socket = options_.config.socket;
    const auto own = std::make_shared<EngineWatch>(io_, socket, options_.clock_ms);
    auto compared = std::chrono::steady_clock::now();
    std::int64_t token = 0;
    for (;;) {
        const auto asked = std::chrono::steady_clock::now();
        auto request = uses_helper(options_.is_systemd_service, socket)
                           ? ask_for_news(io_, socket, token)
                           : own->read_news(token);
        auto news = co_await std::move(request);
        if (is_stopped_) co_return;
        drop_unusable_gateways(news);
        // The first failure after news may be a restart of the root helper.
        const bool is_first_failure = std::exchange(token, news.token) != 0 && token == 0;
        if (is_first_failure) continue;
        if (token != 0 || !news.fault.empty())
            followed_.take(news, options_.clock_ms(), std::chrono::steady_clock::now());
        if (asked - compared >= register_again_every) {
            compared = asked;
            followed_.order_again([this](const auto& id) { return !owns(id); });
        }
        carry_out();
        if (token == 0 && std::chrono::steady_clock::now() - asked < EngineWatch::news_wait_max / 2)
            co_await sources::pause_for(io_, EngineWatch::news_wait_max);
    }
}

coord::Task<void> ContainerServices::probe(PortProbe probe) {
    coord::Backoff backoff(std::chrono::milliseconds(10), std::chrono::milliseconds(500));
    const bool may_be_proxied = probe.may_be_proxied;
    const std::function<bool()> is_wanted = [&] { return !is_stopped_ && followed_.wants(probe); };
    for (;;) {
        const auto found = co_await try_container_port(&options_.prober, probe, is_wanted);
        if (is_stopped_) co_return;
        if (found.has_greeted) probe.may_be_proxied = false;
        if (found.state == PortState::closed) probe.may_be_proxied = may_be_proxied;
        const bool goes_on = followed_.take(probe, found.state);
        carry_out();
        if (!goes_on) co_return;
        const auto services = static_cast<std::int64_t>(registrar_.services().size());
        auto pause = std::max(found.was_seen ? seen_probe_every : unseen_probe_every,
                              services * probe_pause_per_service);
        if (found.state == PortState::closed)
            pause = backoff.next();
        else
            backoff.reset();
        co_await sources::pause_for(io_, pause);
    }
}

// A host that has nothing to do with others publishes 127.0.0.1.
bool ContainerServices::is_alone() const {
    return options_.finds_address && net::is_loopback_host(registrar_.node().address);
}

// Only this host and its containers reach a gateway. That of a rootless engine is not the host's.
void ContainerServices::drop_unusable_gateways(ContainerNews& news) const {
    if (news.changed.empty()) return;
    const auto own = is_alone() ? options_.network.list_addresses() : net::OwnAddresses();
    for (auto& container : news.changed)
        if (net::find_address(own, container.gateway) == nullptr) container.gateway.clear();
}

// The coroutines begin in this order, and each changes the registrar before it waits.
void ContainerServices::carry_out() {
    const auto orders = followed_.take_orders();
    for (const auto& order : orders.services) {
        if (order.definition) coord::spawn(io_, "register container", define(order));
        coord::spawn(io_, "container", order.status ? report(order) : withdraw(order));
    }
    for (const auto& each : orders.probes) coord::spawn(io_, "probe container", probe(each));
}

bool ContainerServices::owns(const std::string& id) const {
    const auto known = registrar_.services().get(id);
    return known && known->source == Source::container;
}

coord::Task<void> ContainerServices::define(ServiceOrder order) {
    const auto& id = order.id;
    auto service = std::move(*order.definition);
    // It takes over registrator's registration of this container.
    if (const auto other = registrar_.services().get(id);
        other && !owns(id) &&
        (is_from_file(other->source) || other->definition.name != service.name ||
         other->definition.port != service.port)) {
        refused_[id] = "another service of this host has this id: set the label roster.id";
        co_return;
    }
    auto& check = service.checks.emplace_back();
    check.id = container_check_of(id);
    check.name = "Container";
    check.kind = CheckKind::container;
    // A new check begins with the right health. A known one keeps its definition and its status.
    const auto known = registrar_.checks().get(check.id);
    check.initial_status = known ? known->definition.initial_status : order.status->health;
    if (order.status->health == Health::critical)
        registrar_.set_check_status(check.id, *order.status);
    const auto refusal =
        co_await registrar_.register_service(std::move(service), Source::container, true);
    refused_.erase(id);
    if (refusal && refusal->kind != registry::Rejection::Kind::unavailable && followed_.has(id))
        refused_[id] = refusal->message;
}

coord::Task<void> ContainerServices::report(ServiceOrder order) {
    if (!owns(order.id)) co_return;
    const auto check = container_check_of(order.id);
    registrar_.set_check_status(check, *order.status);
    runner_.reported(check, *order.status);
    if (order.status->health != Health::passing) co_return;
    // Its other checks have failed while it started, and need not wait for their interval.
    for (const auto& other : registrar_.checks_of(order.id)) {
        const auto status = registrar_.checks().at(other).status;
        if (status.health == Health::critical && !status.output.empty())
            runner_.confirm(other, std::chrono::steady_clock::now());
    }
}

coord::Task<void> ContainerServices::withdraw(ServiceOrder order) {
    refused_.erase(order.id);
    if (!owns(order.id)) co_return;
    if (!order.failure.empty()) registrar_.report_failure(order.id, order.failure);
    co_await registrar_.withdraw_service(order.id);
}

// The host keeps its address: with another one, programs that listen only on loopback would be lost.
Problems ContainerServices::find_loopback_answers() const {
    const auto is_for_containers = [](const std::string& place) {
        const auto listener = net::parse_host_port(place);
        return listener && !net::is_loopback_host(listener->host);
    };
    if (!is_alone() || std::ranges::none_of(options_.dns_listen, is_for_containers)) return {};
    for (const auto& [id, service] : registrar_.services()) {
        if (!service.definition.address.empty()) continue;
        return {{.name = "address_loopback",
                 .text = "its own services are published with 127.0.0.1, which its containers "
                         "cannot reach: set \"address\" in roster.toml",
                 .severity = Severity::notice,
                 .about = "containers"}};
    }
    return {};
}

Problems ContainerServices::problems() const {
    auto all = followed_.problems();
    add_problems(all, find_loopback_answers());
    Problems refusals;
    for (const auto& [id, why] : refused_)
        refusals.push_back({.name = "container_refused",
                            .text = fmt::format("container {} is not registered: {}", id, why),
                            .about = id});
    sources::add_first_problems(all, std::move(refusals), "services of containers");
    return all;
}

}  // namespace agent::containers
