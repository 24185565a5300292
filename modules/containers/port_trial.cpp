// Tested by: tests/system/container_engine_test.py
#include "modules/containers/port_trial.hpp"

#include "agent/base/net/endpoint.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <chrono>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace agent::containers {
namespace {

using boost::asio::ip::tcp;

constexpr std::chrono::seconds trial_patience{1};

enum class Approach {
    knock,            // resets the handshake before its last step, so no program accepts it
    knock_next_door,  // the same, but sends nothing to a router
    stay              // waits whether a proxy closes the connection
};

coord::Task<PortTrial> approach(boost::asio::io_context* io, net::HostPort at, Approach how) {
    namespace error = boost::asio::error;
    boost::system::error_code failed;
    const tcp::endpoint endpoint(boost::asio::ip::make_address(at.host, failed), at.port);
    // IPv6 ignores SO_DONTROUTE.
    if (failed || (how == Approach::knock_next_door && endpoint.address().is_v6()))
        co_return PortTrial{PortState::unclear};
    const auto socket = std::make_shared<tcp::socket>(*io);
    socket->open(endpoint.protocol(), failed);
    if (!failed && how == Approach::knock_next_door)
        socket->set_option(tcp::socket::do_not_route(true), failed);
    if (failed) co_return PortTrial{PortState::unclear};
    if (how != Approach::stay) {
        const int off = 0;
        ::setsockopt(socket->native_handle(), IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(off));
        socket->set_option(tcp::socket::linger(true, 0), failed);
    }
    const auto give_up = [socket](const auto& cancelled) {
        boost::system::error_code ignored;
        if (!cancelled) socket->cancel(ignored);
    };
    boost::asio::steady_timer deadline(*io, trial_patience);
    deadline.async_wait(give_up);
    const auto [unconnected] = co_await socket->async_connect(endpoint, coord::use_tuple);
    if (unconnected == error::connection_refused || unconnected == error::connection_reset)
        co_return PortTrial{PortState::closed};
    if (unconnected) co_return PortTrial{PortState::unclear};
    if (how != Approach::stay) {
        socket->close(failed);  // The destructor would end it in order.
        co_return PortTrial{PortState::open};
    }
    deadline.expires_after(trial_patience);
    deadline.async_wait(give_up);
    std::array<char, 1> greeting{};
    const auto [unread, size] =
        co_await socket->async_read_some(boost::asio::buffer(greeting), coord::use_tuple);
    const bool was_closed = unread.failed() && unread != error::operation_aborted;
    co_return PortTrial{was_closed ? PortState::closed : PortState::open, true, size > 0};
}

}  // namespace

coord::Task<PortTrial> try_container_port(boost::asio::io_context* io, PortProbe probe) {
    // A container with several networks may listen in only one.
    auto inside = probe.inside.empty() ? PortState::unclear : PortState::closed;
    for (const auto& at : probe.inside) {
        const auto found = co_await approach(io, at, Approach::knock_next_door);
        if (found.state != PortState::closed) inside = found.state;
        if (found.state == PortState::open) break;
    }
    if (inside == PortState::closed) co_return PortTrial{inside};
    const bool stays = probe.may_be_proxied && inside == PortState::unclear;
    auto outside = co_await approach(io, probe.at, stays ? Approach::stay : Approach::knock);
    if (outside.state == PortState::unclear) outside.state = inside;
    co_return outside;
}

}  // namespace agent::containers
