#pragma once
// Lets the first of cluster.servers know when it may found the cluster. Until then, it answers the
// others' requests to join in place of a core. With cluster.voters, every empty server does so, and
// shows its pledge.
//
// Fed by:  the other servers, on the port on which they would join.
// Read by: AutoJoin.
// Thread:  agent.
// Holds:   only a server without data asks to join, so there is no cluster if all have just asked.
//          Each instance has a key of its own, so an earlier request proves nothing.
// Fails:   listen() returns a sentence for the user.

#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/host/network.hpp"
#include "agent/cluster/authority/founders.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace agent::authority {

class FirstServer : public std::enable_shared_from_this<FirstServer> {
public:
    FirstServer(boost::asio::io_context& io, config::ClusterConfig cluster, std::int64_t now_ms);

    // Returns why it cannot; empty: it listens.
    [[nodiscard]] std::string listen(const host::Network& network, std::uint16_t port);
    void stop();
    void show(EmptyServer self) { self_ = std::move(self); }

    // Names the servers that have not asked, or were refused; empty: the cluster can be founded.
    [[nodiscard]] std::string waits_for() const;

private:
    using Clock = std::chrono::steady_clock;
    using Stream = boost::asio::ssl::stream<boost::asio::ip::tcp::socket>;
    struct Heard {
        Clock::time_point at;
        std::string refusal;
    };

    coord::Task<void> accept();
    coord::Task<void> serve(std::shared_ptr<Stream> stream);
    coord::Task<JoinAnswer> judge(JoinRequest request, std::string from);

    boost::asio::io_context& io_;
    const config::ClusterConfig cluster_;
    std::string key_;  // of the certificate that it shows
    boost::asio::ssl::context tls_{boost::asio::ssl::context::tls_server};
    boost::asio::ip::tcp::acceptor acceptor_;
    EmptyServer self_;
    std::size_t connections_ = 0;
    std::map<std::string, Heard> heard_;  // by the entry in cluster.servers
};

}  // namespace agent::authority
