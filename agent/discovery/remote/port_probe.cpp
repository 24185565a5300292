#include "agent/discovery/remote/port_probe.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/discovery/catalog/guard.hpp"
#include "coord/base/awaited.hpp"

#include <algorithm>
#include <memory>

namespace agent::remote {
namespace {

constexpr std::size_t ports_per_round = 5;
constexpr std::size_t port_draws_max = 20;
constexpr std::size_t instances_per_draw = 1000;

std::optional<net::HostPort> draw_port(const catalog::Instances& instances,
                                       std::minstd_rand& random) {
    const std::size_t first = random();
    for (std::size_t i = 0; i < std::min(instances.size(), instances_per_draw); ++i) {
        const auto& instance = instances[(first + i) % instances.size()];
        if (is_serving(instance) && instance.record.port() != 0 &&
            net::is_ip_address(instance.address()))
            return net::HostPort{std::string(instance.address()), instance.record.port()};
    }
    return std::nullopt;
}

struct ProbeRound {
    explicit ProbeRound(boost::asio::io_context& io)
        : accepted(io, std::chrono::steady_clock::now() + catalog::Guard::probe_timeout) {}

    coord::Awaited<net::HostPort> accepted;
    std::vector<boost::asio::ip::tcp::socket> sockets;
};

coord::Task<void>
try_port(std::shared_ptr<ProbeRound> round, std::size_t number, net::HostPort to) {
    const auto tried = co_await net::connect(round->sockets[number], to, net::Reach::outsiders);
    if (!tried.failed()) round->accepted.set(std::move(to));
}

}  // namespace

std::vector<net::HostPort> choose_ports(const catalog::RemoteTree::Services& remote,
                                        std::string_view site,
                                        const std::optional<net::HostPort>& proven,
                                        std::minstd_rand& random) {
    std::vector<const catalog::Instances*> lists;
    for (const auto& [service, parts] : remote) {
        const auto part = std::ranges::find(parts, site, &catalog::SitePart::site);
        if (part != parts.end() && part->healthy > 0) lists.push_back(&part->instances);
    }
    if (lists.empty()) return {};
    std::ranges::shuffle(lists, random);
    std::vector<net::HostPort> ports;
    if (proven) ports.push_back(*proven);
    for (std::size_t i = 0; i < port_draws_max && ports.size() < ports_per_round; ++i) {
        auto port = draw_port(*lists[i % lists.size()], random);
        if (port && std::ranges::count(ports, *port) == 0) ports.push_back(std::move(*port));
    }
    return ports;
}

coord::Task<std::optional<net::HostPort>> try_ports(boost::asio::io_context& io,
                                                    std::vector<net::HostPort> ports) {
    const auto round = std::make_shared<ProbeRound>(io);
    for (std::size_t i = 0; i < ports.size(); ++i) round->sockets.emplace_back(io);
    for (std::size_t i = 0; i < ports.size(); ++i)
        coord::spawn(io, "site probe", try_port(round, i, ports[i]));
    auto accepted = co_await round->accepted.wait();
    boost::system::error_code ignored;
    for (auto& socket : round->sockets) socket.close(ignored);
    co_return accepted;
}

}  // namespace agent::remote
