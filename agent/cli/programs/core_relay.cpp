// Tested by: tests/system/core_rights_test.py
#include "agent/cli/programs/core_relay.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/core_access.hpp"
#include "agent/base/net/url.hpp"
#include "coord/base/encoding.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>

#include <sys/un.h>

namespace agent::cli {
namespace {

using RelaySocket = boost::asio::ip::tcp::socket;

std::string relay_path(const coord::EnsembleHost& server) {
    return "/v1/roster/core/relay?server=" +
           coord::percent_encode(net::format(net::HostPort{server.name, server.port}));
}

coord::Task<bool> connect_to_agent(RelaySocket& socket, net::Url url) {
    if (url.scheme != net::Url::Scheme::unix_socket) {
        net::HostPort to{url.host, url.port};
        co_return !(co_await net::connect(socket, std::move(to))).failed();
    }
    if (url.host.size() >= sizeof(sockaddr_un::sun_path)) co_return false;
    boost::asio::local::stream_protocol::socket local(socket.get_executor());
    auto [failed] = co_await local.async_connect(url.host, coord::use_tuple);
    // The protocol does not matter: all stream sockets are used in the same way.
    if (!failed) socket.assign(boost::asio::ip::tcp::v4(), local.release(), failed);
    co_return !failed;
}

coord::Task<bool> upgrade_to_core(RelaySocket& socket, net::HttpRequest request) {
    constexpr std::size_t reply_bytes_max = 8192;
    const auto url = net::parse_url(request.url);
    if (!url || !co_await connect_to_agent(socket, *url)) co_return false;
    const bool is_local = url->scheme == net::Url::Scheme::unix_socket;
    request.header.emplace_back("Host", is_local ? "localhost" : url->authority());
    request.header.emplace_back("Connection", "upgrade");
    request.header.emplace_back("Upgrade", net::relay_upgrade);
    auto text = "GET " + url->target + " HTTP/1.1\r\n";
    for (const auto& [name, value] : request.header)
        text.append(name).append(": ").append(value).append("\r\n");
    text += "\r\n";
    co_await boost::asio::async_write(socket, boost::asio::buffer(text), coord::use_tuple);
    // The core does not speak first, so this reads none of its bytes.
    std::string reply;
    const auto [failed, size] = co_await boost::asio::async_read_until(
        socket, boost::asio::dynamic_buffer(reply, reply_bytes_max), "\r\n\r\n", coord::use_tuple);
    co_return !failed && reply.starts_with("HTTP/1.1 101 ");
}

// Returns why the agent relays to none of the servers. One that is down may come back.
std::optional<std::string> find_relay_refusal(const ApiClient& api, const std::string& connect) {
    if (api.address().starts_with("https:")) return "use its plain or its unix socket";
    const auto parsed = coord::parse_connect_string(connect);
    if (!parsed) return "it names no servers";
    std::string refusal;
    for (const auto& server : parsed->hosts) {
        const auto trial = api.get(relay_path(server));
        const auto* failure = std::get_if<ApiFailure>(&trial);
        if (failure == nullptr || failure->status == 502) return std::nullopt;
        refusal = failure->message;
        if (failure->status != 501) break;
    }
    return refusal;
}

}  // namespace

std::optional<ApiFailure> use_relay(const ApiClient& api, coord::ClientOptions& core) {
    if (const auto refusal = find_relay_refusal(api, core.connect))
        return ApiFailure{exit_no_core,
                          "this user cannot read " + core.tls->files.key.native() +
                              ", and the agent cannot connect it to the core: " + *refusal};
    core.tls.reset();
    core.connect_through = [api](RelaySocket& socket, const coord::EnsembleHost& server) {
        return upgrade_to_core(socket, api.request(relay_path(server)));
    };
    return std::nullopt;
}

}  // namespace agent::cli
