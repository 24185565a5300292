// Tested by: tests/system/xds_test.py
#include "http/server/listener.hpp"

#include "agent/base/net/endpoint.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <cerrno>
#include <cstring>
#include <stdexcept>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace http {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::string_view unix_prefix = "unix:";

[[noreturn]] void cannot_listen(const Listener& listener, std::string why) {
    if (!why.empty() && why.front() >= 'A' && why.front() <= 'Z' &&
        !(why.size() > 1 && why[1] >= 'A' && why[1] <= 'Z')) {
        why.front() = static_cast<char>(why.front() - 'A' + 'a');
    }
    throw std::runtime_error("cannot listen on " + listener.where + " (" + listener.protocol +
                             "): " + why);
}

std::string path_of(std::string_view listen) {
    listen.remove_prefix(unix_prefix.size());
    while (listen.starts_with("//")) listen.remove_prefix(1);
    return std::string(listen);
}

// If an agent was killed, its socket still exists but refuses connections.
void remove_stale_socket(Listener& listener) {
    const auto& path = listener.unix_path;
    struct ::stat status {};
    if (::lstat(path.c_str(), &status) != 0) return;
    if (!S_ISSOCK(status.st_mode))
        cannot_listen(listener,
                      "the file exists and is not a socket; remove it or change " +
                          listener.protocol + ".listen");
    asio::local::stream_protocol::socket probe(listener.acceptor.get_executor());
    error_code refused;
    probe.connect(asio::local::stream_protocol::endpoint(path), refused);
    if (!refused) cannot_listen(listener, "address already in use");
    ::unlink(path.c_str());
}

// `inherited`: a descriptor that is bound there already, or -1.
void bind_listener(Listener& listener,
                   const asio::generic::stream_protocol::endpoint& endpoint,
                   int inherited) {
    error_code failed;
    auto& acceptor = listener.acceptor;
    if (inherited >= 0) {
        acceptor.assign(endpoint.protocol(), inherited, failed);
    } else {
        acceptor.open(endpoint.protocol(), failed);
        if (!failed && listener.unix_path.empty())
            acceptor.set_option(asio::socket_base::reuse_address(true), failed);
        if (!failed) acceptor.bind(endpoint, failed);
        if (!failed) acceptor.listen(asio::socket_base::max_listen_connections, failed);
    }
    if (failed) cannot_listen(listener, failed.message());
}

void listen_on_path(Listener& listener, agent::net::KeptSockets* sockets) {
    constexpr ::mode_t every_user = 0666;
    const auto& path = listener.unix_path = path_of(listener.where);
    if (path.size() >= sizeof(::sockaddr_un::sun_path))
        cannot_listen(listener, "the path is too long");
    const bool is_kept = listener.module != nullptr && sockets != nullptr;
    const int inherited = is_kept ? sockets->take(path) : -1;
    if (inherited < 0) remove_stale_socket(listener);
    bind_listener(listener, asio::local::stream_protocol::endpoint(path), inherited);
    if (listener.module != nullptr && ::chmod(path.c_str(), every_user) != 0)
        cannot_listen(listener, std::generic_category().message(errno));
    if (is_kept) sockets->keep(listener.acceptor.native_handle());
}

void listen_on_port(Listener& listener, agent::net::KeptSockets* sockets) {
    const auto host_port = agent::net::parse_host_port(listener.where);
    error_code wrong;
    const auto address = asio::ip::make_address(host_port ? host_port->host : "", wrong);
    if (!host_port || wrong) cannot_listen(listener, "not an address and port");
    asio::ip::tcp::endpoint tcp(address, host_port->port);
    bind_listener(
        listener, tcp, sockets != nullptr ? sockets->take(SOCK_STREAM, address, tcp.port()) : -1);
    const auto bound = listener.acceptor.local_endpoint();
    std::memcpy(tcp.data(), bound.data(), bound.size());
    listener.port = tcp.port();
    if (sockets != nullptr) sockets->keep(listener.acceptor.native_handle());
}

}  // namespace

void listen(Listener& listener, agent::net::KeptSockets* sockets) {
    if (listener.where.starts_with(unix_prefix))
        listen_on_path(listener, sockets);
    else
        listen_on_port(listener, sockets);
}

}  // namespace http
