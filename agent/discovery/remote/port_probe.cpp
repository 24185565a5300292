#include "agent/discovery/remote/port_probe.hpp"

#include "agent/discovery/catalog/guard.hpp"
#include "coord/base/awaited.hpp"

#include <boost/asio/steady_timer.hpp>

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
    ProbeRound(boost::asio::io_context& io, std::size_t tests) : over(io), running(tests) {}

    coord::Awaited<bool> over;
    std::size_t running;
    std::optional<net::HostPort> accepted;
};

coord::Task<void>
try_port(std::shared_ptr<ProbeRound> round, host::Prober& prober, net::HostPort to) {
    const host::PortTest test{std::move(to), catalog::Guard::probe_timeout};
    const auto result = co_await prober.test(test);
    if (result.answer == host::PortAnswer::open && !round->accepted) round->accepted = test.to;
    if (--round->running == 0 || round->accepted) round->over.set(true);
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

coord::Task<std::optional<net::HostPort>>
try_ports(boost::asio::io_context& io, host::Prober& prober, std::vector<net::HostPort> ports) {
    boost::asio::steady_timer timeout(io, catalog::Guard::probe_timeout);
    const auto round = std::make_shared<ProbeRound>(io, ports.size());
    for (auto& port : ports)
        coord::spawn(io, "site probe", try_port(round, prober, std::move(port)));
    // The prober's budget may delay the tests. That must not count against the site.
    if (round->running > 0) co_await round->over.wait();
    if (!round->accepted) co_await timeout.async_wait(coord::use_tuple);
    co_return round->accepted;
}

}  // namespace agent::remote
