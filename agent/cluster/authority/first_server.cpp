// Tested by: tests/system/named_servers_test.py
#include "agent/cluster/authority/first_server.hpp"

#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/host/network.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/join_frame.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/own_address.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/async.hpp"
#include "coord/base/result.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream_base.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {

namespace asio = boost::asio;

constexpr std::chrono::seconds remembered{15};  // longer than any pause between two requests

FirstServer::FirstServer(asio::io_context& io, config::ClusterConfig cluster, std::int64_t now_ms)
    : io_(io), cluster_(std::move(cluster)), acceptor_(io) {
    const auto own = make_authority(now_ms);
    key_ = key_of(own.certificate);
    tls_.use_certificate_chain(asio::buffer(own.certificate));
    tls_.use_private_key(asio::buffer(own.key), asio::ssl::context::pem);
}

std::string FirstServer::listen(const host::Network& network, std::uint16_t port) {
    if (acceptor_.is_open()) return {};
    const auto own = cluster_.voters == 0 ? cluster_.servers.front() : std::string();
    const asio::ip::tcp::endpoint place(asio::ip::make_address(listen_address(network, own)), port);
    coord::Error failed;
    acceptor_.open(place.protocol(), failed);
    if (!failed) acceptor_.set_option(asio::ip::tcp::acceptor::reuse_address(true), failed);
    if (!failed) acceptor_.bind(place, failed);
    if (!failed) acceptor_.listen(asio::ip::tcp::acceptor::max_listen_connections, failed);
    if (failed) {
        stop();
        return fmt::format("cannot listen on port {}: {}", port, net::sentence(failed));
    }
    coord::spawn(io_, "first server", [self = shared_from_this()] { return self->accept(); });
    return {};
}

void FirstServer::stop() {
    coord::Error ignored;
    acceptor_.close(ignored);
}

std::string FirstServer::waits_for() const {
    std::vector<std::string> missing;
    for (const auto& server : cluster_.servers) {
        if (server == cluster_.servers.front()) continue;
        const auto found = heard_.find(server);
        if (found == heard_.end() || Clock::now() - found->second.at > remembered)
            missing.push_back(server + " has not asked to join");
        else if (!found->second.refusal.empty())
            missing.push_back(server + " was refused, because " + found->second.refusal);
    }
    if (missing.empty()) return {};
    return fmt::format(
        "a new cluster needs all its servers, each without data: {}. If a server has the data of a "
        "cluster that has lost its majority, keep that data, and see 'roster recover'",
        fmt::join(missing, "; "));
}

// After an error, such as a lack of file descriptors, the next listen() begins again.
coord::Task<void> FirstServer::accept() {
    constexpr std::size_t connections_max = 256;
    for (;;) {
        auto [failed, socket] = co_await acceptor_.async_accept(coord::use_tuple);
        if (failed) co_return stop();
        if (connections_ >= connections_max) continue;
        ++connections_;
        const auto stream = std::make_shared<Stream>(std::move(socket), tls_);
        coord::spawn(
            io_, "join request", [self = shared_from_this(), stream]() -> coord::Task<void> {
                co_await self->serve(stream);
                --self->connections_;
            });
    }
}

coord::Task<void> FirstServer::serve(std::shared_ptr<Stream> stream) {
    asio::steady_timer deadline(io_, std::chrono::seconds(10));
    deadline.async_wait([stream](const auto& cancelled) {
        coord::Error ignored;
        if (!cancelled) stream->next_layer().close(ignored);
    });
    const auto [unsafe] =
        co_await stream->async_handshake(asio::ssl::stream_base::server, coord::use_tuple);
    if (unsafe) co_return;
    const auto text = co_await read_join_frame(*stream);
    auto request = decode_join_request(text.value_or(""));
    coord::Error gone;
    const auto from = net::plain_address(stream->next_layer().remote_endpoint(gone).address());
    if (!request.value || gone) co_return;
    const auto answer = co_await judge(std::move(*request.value), from);
    co_await write_join_frame(*stream, encode(answer));
}

coord::Task<JoinAnswer> FirstServer::judge(JoinRequest request, std::string from) {
    if (!request.terms.empty()) co_return defer_host("it has not joined the cluster itself");
    auto why = refuse_stranger(cluster_, key_, request);
    if (why.empty()) why = co_await refuse_place(io_, cluster_, request.address, from);
    if (cluster_.voters > 0) {
        auto answer = defer_host(why.empty() ? "it has not joined the cluster itself" : why);
        const auto secret = read_secret(cluster_.secret_file).value;
        if (!why.empty() || !secret) co_return answer;
        answer.proof = prove_server(*secret, key_);
        answer.founder_id = self_.id;
        answer.pledge = self_.pledge;
        co_return answer;
    }
    const bool is_proven = why.empty();
    if (is_proven && request.servers != cluster_.servers)
        why = fmt::format("cluster.servers differs: {} has {}, but {} has {}",
                          request.address,
                          fmt::join(request.servers, ","),
                          cluster_.servers.front(),
                          fmt::join(cluster_.servers, ","));
    if (std::ranges::find(cluster_.servers, request.address) != cluster_.servers.end()) {
        // A stranger cannot take back what a server has said.
        const Heard now{Clock::now(), why};
        auto& heard = heard_.try_emplace(request.address, now).first->second;
        if (is_proven || !heard.refusal.empty() || now.at - heard.at > remembered) heard = now;
    }
    if (why.empty()) why = waits_for();
    co_return defer_host(why.empty() ? "it is founding the cluster" : why);
}

}  // namespace agent::authority
