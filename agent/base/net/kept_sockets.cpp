#include "agent/base/net/kept_sockets.hpp"

#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/ip/udp.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <algorithm>
#include <filesystem>
#include <set>
#include <sys/socket.h>
#include <unistd.h>

namespace agent::net {
namespace {

// "udp 127.0.0.1 8600". Names in systemd's store have no colons.
std::string name_of(int type, const boost::asio::ip::address& address, std::uint16_t port) {
    auto ip = address.to_string();
    std::replace(ip.begin(), ip.end(), ':', '_');
    return (type == SOCK_DGRAM ? "udp " : "tcp ") + ip + " " + std::to_string(port);
}

// "unix /run/roster/xds.sock". Names in systemd's store are also printable ASCII, and at most 255 bytes.
std::string name_of_path(const std::string& path) {
    constexpr std::size_t bytes_max = 255;
    const auto is_plain = [](char c) { return c == '/' || coord::is_unreserved(c); };
    return ("unix " + coord::percent_encode(path, is_plain)).substr(0, bytes_max);
}

// Returns nothing if it is neither a Unix socket nor an IP socket.
std::string name_of(int descriptor) {
    boost::asio::local::stream_protocol::endpoint local;
    auto local_size = static_cast<::socklen_t>(local.capacity());
    if (::getsockname(descriptor, local.data(), &local_size) == 0 &&
        local.data()->sa_family == AF_UNIX && local_size <= local.capacity()) {
        local.resize(local_size);
        return name_of_path(local.path());
    }
    boost::asio::ip::udp::endpoint bound;
    auto size = static_cast<::socklen_t>(bound.capacity());
    int type = 0;
    ::socklen_t type_size = sizeof type;
    if (::getsockname(descriptor, bound.data(), &size) != 0 ||
        ::getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &type_size) != 0) {
        return {};
    }
    const auto family = bound.data()->sa_family;
    if (family != AF_INET && family != AF_INET6) return {};
    return name_of(type, bound.address(), bound.port());
}

}  // namespace

KeptSockets::KeptSockets(const std::vector<Inherited>& inherited, SocketStore store)
    : store_(std::move(store)) {
    for (const auto& socket : inherited) inherited_.emplace(name_of(socket.descriptor), socket);
}

KeptSockets::~KeptSockets() {
    for (const auto& [bound, socket] : inherited_) ::close(socket.descriptor);
}

int KeptSockets::take(int type, const boost::asio::ip::address& address, std::uint16_t port) {
    const auto found = inherited_.lower_bound(name_of(type, address, port));
    if (found == inherited_.end() || found->first != name_of(type, address, port)) {
        if (type == SOCK_STREAM) give_way(address, port);
        return -1;
    }
    const int descriptor = found->second.descriptor;
    inherited_.erase(found);
    return descriptor;
}

// If its file is gone, no client can reach the inherited socket.
int KeptSockets::take(const std::string& path) {
    std::error_code missing;
    if (!std::filesystem::is_socket(path, missing)) return -1;
    const auto found = inherited_.extract(name_of_path(path));
    return found ? found.mapped().descriptor : -1;
}

// A listener on 127.0.0.1 blocks the port for one on 0.0.0.0, and the other way round. Closing it
// here is not enough, because systemd still has it.
void KeptSockets::give_way(const boost::asio::ip::address& address, std::uint16_t port) {
    const auto is_rival = [&](const std::string& bound) {
        const bool is_any =
            bound == name_of(SOCK_STREAM, boost::asio::ip::address_v4::any(), port) ||
            bound == name_of(SOCK_STREAM, boost::asio::ip::address_v6::any(), port);
        return is_any || (address.is_unspecified() && bound.starts_with("tcp ") &&
                          bound.ends_with(" " + std::to_string(port)));
    };
    for (const auto& [bound, socket] : inherited_)
        if (is_rival(bound)) ::shutdown(socket.descriptor, SHUT_RDWR);
}

void KeptSockets::settle() {
    std::set<std::string> unwanted;
    for (const auto& [bound, socket] : inherited_) {
        coord::logger("agent").info(
            "socket closed name=\"{}\" why=\"no listener is configured there\"", socket.name);
        unwanted.insert(socket.name);
        ::close(socket.descriptor);
    }
    inherited_.clear();
    for (const auto& name : unwanted) store_.remove(name);
    // This also removed sockets of the same name that are still in use. The store ignores those
    // that it already has.
    for (const int descriptor : ours_) store_.keep(name_of(descriptor), descriptor);
    ours_.clear();
}

}  // namespace agent::net
