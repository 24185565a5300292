#pragma once
// Keeps TLS connections for further requests: a handshake costs ten times as much as a small reply.
//
// Fed by:  fetch(), after a GET.
// Thread:  the one that runs their `io`.
// Holds:   a connection serves only the server and the certificates that it was made for.

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace agent::net {

struct ClientConnection {
    explicit ClientConnection(boost::asio::io_context& io) : socket(io) {}

    boost::asio::ip::tcp::socket socket;
    std::shared_ptr<boost::asio::ssl::context> context;
    std::optional<boost::asio::ssl::stream<boost::asio::ip::tcp::socket&>> tls;
    std::string server;  // "10.0.0.1:2281"
    std::chrono::steady_clock::time_point idle_since;
};

class IdleConnections {
public:
    static constexpr std::size_t connections_max = 8;
    static constexpr std::chrono::seconds idle_max{100};  // an agent closes them after 120

    void put(std::unique_ptr<ClientConnection> connection) {
        connection->idle_since = std::chrono::steady_clock::now();
        idle_.push_front(std::move(connection));
        if (idle_.size() > connections_max) idle_.pop_back();
    }
    // Returns the one that was used last; null if there is none.
    std::unique_ptr<ClientConnection> take(const std::string& server,
                                           const boost::asio::ssl::context* context) {
        const auto oldest = std::chrono::steady_clock::now() - idle_max;
        std::erase_if(idle_, [&](const auto& one) {
            return one->idle_since < oldest || one->server != server ||
                   one->context.get() != context;
        });
        if (idle_.empty()) return nullptr;
        auto connection = std::move(idle_.front());
        idle_.pop_front();
        return connection;
    }

private:
    std::deque<std::unique_ptr<ClientConnection>> idle_;
};

}  // namespace agent::net
