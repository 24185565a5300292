#pragma once
// How a client connects to its ensemble, and the identity of its session.
//
// Fed by:  the configuration; a restarted agent, which resumes its session.
// Read by: Client, ClientSession.

#include "coord/base/async.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/client/hosts.hpp"
#include "coord/proto/requests.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace coord {

class EntryScreen;

struct SessionIdentity {
    SessionId id{};
    Password password{};
};

struct ClientTls {
    TlsOptions files;  // trusted authorities, and our own certificate
    // Expected in the servers' certificates. Empty: the host name in `connect`.
    std::string server_name;
};

struct ClientOptions {
    std::string connect;  // "zk1:2181,zk2:2181/chroot", as ZooKeeper's connection string
    // Stands for the first server of `connect`, without TLS: returns the descriptor of a connected
    // stream socket, or -1.
    std::function<int()> dial = {};
    // Connects the socket to this server in another way than directly. Returns whether it has.
    std::function<Task<bool>(boost::asio::ip::tcp::socket&, const EnsembleHost&)> connect_through =
        {};
    std::chrono::milliseconds session_timeout{10000};
    // It leaves a server whose kernel has been silent for so long, and answers no knock either: see
    // KeepaliveWatch. 0: it does not.
    std::chrono::milliseconds kernel_silence_max{0};
    std::function<Task<bool>(boost::asio::ip::tcp::endpoint)> knock = {};  // true: it has answered
    std::optional<SessionIdentity> resume;  // resume this session if it is still alive
    std::optional<ClientTls> tls = {};      // nullopt: plain connections
    std::size_t frame_bytes_max = std::size_t{16} << 20U;  // of a response
    std::size_t request_bytes_max = 1048575;  // servers close the connection beyond jute.maxbuffer
    std::size_t outstanding_max = 10000;      // beyond this, requests wait
    std::size_t waiting_max = 100000;         // beyond this: throttled_op or connection_loss
    bool asks_for_feeds = true;     // false: subscriptions use watches, as with Apache ZooKeeper
    EntryScreen* screen = nullptr;  // It outlives the client. Null: all entries are read.
};

enum class SessionState {
    connecting,  // not connected; the session may still be alive
    connected,
    expired,  // its ephemerals are gone. The client opens a new session automatically.
    closed,
};

}  // namespace coord
