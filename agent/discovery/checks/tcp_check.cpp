#include "agent/discovery/checks/tcp_check.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/target.hpp"
#include "agent/base/net/tls_client.hpp"
#include "agent/base/net/within.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <memory>
#include <utility>

namespace agent::checks {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

constexpr std::chrono::milliseconds tcp_timeout_default{10'000};

struct Dial {
    Dial(asio::io_context& io, const CheckDefinition& definition, net::HostPort where)
        : check(definition), to(std::move(where)), socket(io) {}

    CheckDefinition check;
    net::HostPort to;
    tcp::socket socket;
};

// Returns the error; empty if connected. Owns the dial, because the attempt may go on for a moment
// after its timeout.
coord::Task<std::string> run(std::shared_ptr<Dial> dial) {
    auto why = co_await net::connect(dial->socket, dial->to, reach_of(dial->check));
    if (!why.empty() || !dial->check.tcp_use_tls) co_return why;
    auto tls = net::client_tls();
    asio::ssl::stream<tcp::socket&> stream(dial->socket, tls);
    const auto& given = dial->check.tls_server_name;
    const auto& name = given.empty() ? dial->to.host : given;
    co_return co_await net::handshake(stream, name, dial->check.tls_skip_verify);
}

}  // namespace

TcpCheck::TcpCheck(asio::io_context& io, CheckDefinition definition)
    : io_(io), definition_(std::move(definition)) {}

coord::Task<ProbeResult> TcpCheck::run() {
    const auto& where = definition_.tcp;
    const auto to = net::parse_target(where);
    ProbeResult result;
    if (!to) {
        result.status.output = "dial tcp " + where + ": not an address of the form host:port";
        co_return result;
    }
    const auto timeout =
        definition_.timeout.count() > 0 ? definition_.timeout : tcp_timeout_default;
    const auto dial = std::make_shared<Dial>(io_, definition_, *to);
    const auto why = co_await net::within(io_, timeout, "tcp check", checks::run(dial));
    boost::system::error_code ignored;  // The check has succeeded anyway.
    dial->socket.close(ignored);
    if (why && why->empty()) {
        result.status = {Health::passing, "TCP connect " + where + ": Success"};
        co_return result;
    }
    result.timed_out = !why;
    result.status.output = "dial tcp " + where + ": " +
                           (why ? *why : "timed out after " + net::format_duration(timeout));
    co_return result;
}

std::unique_ptr<Probe> make_probe(ProbeOf<CheckKind::tcp>, const ProbeNeeds& needs) {
    return std::make_unique<TcpCheck>(needs.io, needs.check);
}

}  // namespace agent::checks
