// Tested by: tests/system/containers_test.py
#include "agent/discovery/containers/container_services.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/containers/container.hpp"
#include "agent/discovery/containers/engine_watch.hpp"
#include "agent/discovery/containers/followed_containers.hpp"
#include "agent/discovery/containers/root_duty.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace agent::containers {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::seconds register_again_every{5};
constexpr std::chrono::seconds probe_patience{1};
constexpr std::chrono::milliseconds proxy_closes_within{15};

std::string container_check_of(const std::string& service_id) {
    return std::string(container_check_prefix) + service_id;
}

// An engine's proxy accepts every connection, and closes it if the container does not.
coord::Task<PortState> try_port(asio::io_context& io, net::HostPort at) {
    boost::system::error_code is_name;
    const asio::ip::tcp::endpoint endpoint(asio::ip::make_address(at.host, is_name), at.port);
    if (is_name) co_return PortState::unclear;
    const auto socket = std::make_shared<asio::ip::tcp::socket>(io);
    const auto give_up = [socket](const auto& cancelled) {
        boost::system::error_code ignored;
        if (!cancelled) socket->cancel(ignored);
    };
    asio::steady_timer deadline(io, probe_patience);
    deadline.async_wait(give_up);
    const auto [unconnected] = co_await socket->async_connect(endpoint, coord::use_tuple);
    if (unconnected == asio::error::connection_refused ||
        unconnected == asio::error::connection_reset)
        co_return PortState::closed;
    if (unconnected) co_return PortState::unclear;
    deadline.expires_after(proxy_closes_within);
    deadline.async_wait(give_up);
    std::array<char, 1> greeting{};
    const auto [unread, size] =
        co_await socket->async_read_some(asio::buffer(greeting), coord::use_tuple);
    const bool was_closed = unread.failed() && unread != asio::error::operation_aborted;
    co_return was_closed ? PortState::closed : PortState::open;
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
      followed_({options_.config, registrar.node().name, registrar.node().address}) {}

void ContainerServices::start() {
    for (const auto& [id, service] : registrar_.services()) {
        if (service.source != Source::container) continue;
        const auto check = registrar_.checks().get(container_check_of(id));
        followed_.restore(service.definition, check ? check->status : CheckStatus());
    }
    if (!options_.config.socket.empty()) return coord::spawn(io_, "containers", follow());
    followed_.take({.is_whole = true}, options_.clock_ms());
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
        const auto news = co_await std::move(request);
        if (is_stopped_) co_return;
        // The first failure after news may be a restart of the root helper.
        const bool is_first_failure = std::exchange(token, news.token) != 0 && token == 0;
        if (is_first_failure) continue;
        if (token != 0 || !news.fault.empty()) followed_.take(news, options_.clock_ms());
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
    for (bool goes_on = true; goes_on;) {
        const auto found = co_await try_port(io_, probe.at);
        if (is_stopped_) co_return;
        goes_on = followed_.take(probe, found);
        carry_out();
        if (goes_on) co_await sources::pause_for(io_, backoff.next());
    }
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

Problems ContainerServices::problems() const {
    auto all = followed_.problems();
    Problems refusals;
    for (const auto& [id, why] : refused_)
        refusals.push_back({.name = "container_refused",
                            .text = fmt::format("container {} is not registered: {}", id, why),
                            .about = id});
    sources::add_first_problems(all, std::move(refusals), "services of containers");
    return all;
}

}  // namespace agent::containers
