// Tested by: tests/system/core_rights_test.py
#include "http/roster/core_relay.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/core_access.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/fallible.hpp"
#include "coord/client/hosts.hpp"
#include "http/server/api.hpp"
#include "http/server/tls_relay.hpp"

#include <boost/asio/ssl/context.hpp>

#include <algorithm>
#include <stdexcept>

namespace http {
namespace {

// A server takes 1,000 connections from one address, and the agent needs some itself.
constexpr long core_relays_max = 500;
constexpr std::chrono::seconds core_relay_patience{2};

bool is_server_of(const coord::ClientOptions& core, const agent::net::HostPort& server) {
    const auto known = coord::parse_connect_string(core.connect);
    return known && std::count(known->hosts.begin(),
                               known->hosts.end(),
                               coord::EnsembleHost{server.host, server.port}) > 0;
}

// Returns null if the server cannot be reached in time.
coord::Task<std::shared_ptr<coord::EstablishedTls>>
call_server(boost::asio::io_context& io, coord::ClientTls tls, agent::net::HostPort server) {
    const auto socket = std::make_shared<boost::asio::ip::tcp::socket>(io);
    const auto connect = [](auto own, auto to) -> coord::Task<coord::Fallible> {
        co_return co_await agent::net::connect(*own, std::move(to));
    };
    const auto tried =
        co_await agent::net::within(io, core_relay_patience, "relay", connect(socket, server));
    coord::Error ignored;
    if (!tried || tried->failed()) {
        socket->close(ignored);
        co_return nullptr;
    }
    socket->set_option(boost::asio::ip::tcp::no_delay(true), ignored);
    socket->native_non_blocking(true, ignored);
    const coord::TlsContext context(io, "relay", coord::TlsRole::client, tls.files);
    auto* const session = ::SSL_new(context.current()->native_handle());
    if (session == nullptr) throw std::runtime_error("OpenSSL has no memory for a session");
    auto called = std::make_shared<coord::EstablishedTls>(
        socket->release(ignored), session, coord::TlsPeer(), server.host);
    ::SSL_set_fd(session, called->socket);
    ::SSL_set_connect_state(session);
    coord::expect_server(session, tls.server_name.empty() ? server.host : tls.server_name);
    coord::offer_protocol(session, coord::user_protocol);
    co_return called;
}

}  // namespace

coord::Task<Response> get_core_relay(Api& api, const Request& request) {
    const auto& core = api.options.core_access;
    const std::string name(request.query("server"));
    const auto server = agent::net::parse_host_port(name);
    if (!core.tls || !server || !is_server_of(core, *server))
        co_return plain(400, "Invalid value for server: this agent has no TLS link to it");
    if (api.core_relays.use_count() > core_relays_max)
        co_return plain(429, "Too many commands use the core through this agent");
    const auto counted = api.core_relays;
    auto& io = api.agent.http_io();
    const auto called = co_await call_server(io, *core.tls, *server);
    if (!called) co_return plain(502, "Cannot reach the server " + name);
    const auto relay = std::make_shared<TlsRelay>(io, called, TlsRelay::Plain(io));
    const auto is_secured =
        co_await agent::net::within(io, core_relay_patience, "relay", TlsRelay::handshake(relay));
    if (!is_secured.value_or(false)) {
        called->cut();
        co_return plain(502, "The TLS handshake with the server " + name + " failed");
    }
    if (coord::chosen_protocol(called->session.get()) != coord::user_protocol)
        co_return plain(501, "The server " + name + " is not Roster 0.4.0 or later");
    Response response;
    if (!equal_ignoring_case(request.find_header("Upgrade"), agent::net::relay_upgrade))
        co_return response;
    response.status = 101;
    response.header.emplace_back("Upgrade", agent::net::relay_upgrade);
    response.take_over = [relay, counted](int socket) {
        relay->start(socket);
        return relay->finish(agent::net::duration_max);  // as long as the command runs
    };
    co_return response;
}

}  // namespace http
