// Tested by: tests/system/check_kinds_test.py
// A UDP check sends an empty datagram. As in Consul, it passes unless that is refused: most servers
// do not answer one.
#include "agent/base/model/check.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/target.hpp"
#include "agent/base/net/within.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <netinet/in.h>
#include <string>
#include <sys/socket.h>

namespace agent::checks {
namespace {

using boost::asio::ip::udp;

// The kernel gives up a neighbour after 3 s. With less patience, a dead host would pass.
constexpr std::chrono::milliseconds udp_timeout_default{4'000};

class UdpCheck : public Probe {
public:
    explicit UdpCheck(const ProbeNeeds& needs)
        : io_(needs.io),
          check_(needs.check),
          timeout_(check_.timeout.count() > 0 ? check_.timeout : udp_timeout_default) {}

    coord::Task<ProbeResult> run() override {
        const auto to = net::parse_target(check_.udp).value_or(net::HostPort());
        const auto found =
            co_await net::within(io_, timeout_, "udp check", net::resolve_host(io_, to.host));
        ProbeResult result{.status = {}, .timed_out = !found};
        auto& status = result.status;
        status.output = found ? found->error : "cannot resolve " + to.host + " in time";
        if (found && found->value) {
            for (const auto& address : *found->value) {
                const udp::endpoint endpoint(boost::asio::ip::make_address(address), to.port);
                if (status.health != Health::passing) status = co_await send_to(endpoint);
            }
        }
        status.output.insert(0, "UDP " + check_.udp + ": ");
        co_return result;
    }

private:
    coord::Task<CheckStatus> send_to(udp::endpoint to) {
        if (auto why = net::refuse_address(to.address(), reach_of(check_)); !why.empty())
            co_return CheckStatus{Health::critical, std::move(why)};
        const auto socket = std::make_shared<udp::socket>(io_);
        boost::system::error_code failed;
        socket->connect(to, failed);
        if (failed) co_return CheckStatus{Health::critical, net::sentence(failed)};
        const auto source = socket->local_endpoint(failed).address();
        if (auto why = net::refuse_source(source, reach_of(check_)); !why.empty())
            co_return CheckStatus{Health::critical, std::move(why)};
        // Otherwise the kernel reports a closed port, but not an unreachable host: see udp(7).
        constexpr int on = 1;
        ::setsockopt(socket->native_handle(), IPPROTO_IP, IP_RECVERR, &on, sizeof on);
        ::setsockopt(socket->native_handle(), IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof on);
        socket->send(boost::asio::const_buffer(), 0, failed);
        if (failed) co_return CheckStatus{Health::critical, net::sentence(failed)};

        const auto patience =
            to.address().is_loopback() ? timeout_ : std::max(timeout_, udp_timeout_default);
        boost::asio::steady_timer deadline(io_, patience);
        deadline.async_wait([socket](const auto& cancelled) {
            boost::system::error_code ignored;
            if (!cancelled) socket->cancel(ignored);
        });
        std::array<char, 1> answer{};
        const auto [error, size] =
            co_await socket->async_receive(boost::asio::buffer(answer), coord::use_tuple);
        if (error == boost::asio::error::operation_aborted)
            co_return CheckStatus{Health::passing,
                                  "not refused within " + net::format_duration(patience)};
        if (error) co_return CheckStatus{Health::critical, net::sentence(error)};
        co_return CheckStatus{Health::passing, "answered"};
    }

    boost::asio::io_context& io_;
    CheckDefinition check_;
    std::chrono::milliseconds timeout_;
};

}  // namespace

std::unique_ptr<Probe> make_probe(ProbeOf<CheckKind::udp> /*kind*/, const ProbeNeeds& needs) {
    return std::make_unique<UdpCheck>(needs);
}

}  // namespace agent::checks
