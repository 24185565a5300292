#include "agent/base/host/network.hpp"

#include "agent/base/host/sockets.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "coord/base/result.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/udp.hpp>

#include <cstddef>
#include <cstdint>
#include <fstream>
#include <functional>
#include <net/if.h>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::host {
namespace {

class LinuxNetwork final : public Network {
public:
    [[nodiscard]] net::OwnAddresses list_addresses() const override {
        return net::list_own_addresses();
    }
    [[nodiscard]] std::string find_source_address(const std::string& other) const override try {
        const boost::asio::ip::udp::endpoint to(
            boost::asio::ip::make_address(net::is_ip_address(other) ? other : "192.0.2.1"), 9);
        boost::asio::io_context io;
        boost::asio::ip::udp::socket socket(io, to.protocol());
        coord::Error failed;
        socket.connect(to, failed);
        const auto own = socket.local_endpoint(failed).address();
        return failed || own.is_unspecified() ? std::string() : own.to_string();
    } catch (const boost::system::system_error&) {
        return {};  // The kernel has no IPv6, or this process has no file descriptor left.
    }
    [[nodiscard]] bool routes_to_loopback(const std::string& interface) const override {
        const auto file = "/proc/sys/net/ipv4/conf/" + interface + "/route_localnet";
        return std::ifstream(file).get() == '1';
    }
    // Docker, Podman and LXC name their ends of a container's link "veth…", systemd-nspawn "ve-…".
    [[nodiscard]] bool has_container_links() const override {
        auto* const all = ::if_nameindex();
        if (all == nullptr) return false;
        bool found = false;
        for (const auto* one = all; one->if_name != nullptr; ++one)
            found = found || std::string_view(one->if_name).starts_with("ve");
        ::if_freenameindex(all);
        return found;
    }

    [[nodiscard]] coord::Result<std::vector<Listener>>
    list_listeners(Transport transport) const override {
        return host::list_listeners(transport);
    }
    [[nodiscard]] std::set<std::uint16_t>
    listening_ports(const std::string& control_group) const override {
        return host::listening_ports(control_group);
    }
    [[nodiscard]] std::size_t waiting_connections(std::uint16_t port) const override {
        return host::waiting_connections(port);
    }
    [[nodiscard]] coord::Result<void>
    visit_connections(const std::function<void(const TcpConnection&)>& visit) const override {
        return host::visit_connections(visit);
    }
    [[nodiscard]] std::optional<std::uint64_t> count_tcp_timeouts() const override {
        return host::count_tcp_timeouts();
    }
    [[nodiscard]] std::unique_ptr<FailedConnects> watch_failed_connects() const override {
        return make_linux_failed_connects();
    }
};

}  // namespace

coord::Result<std::set<std::uint16_t>> Network::open_ports() const {
    std::set<std::uint16_t> ports;
    for (const auto transport : {Transport::tcp, Transport::udp}) {
        const auto listeners = list_listeners(transport);
        if (!listeners) return listeners.error();
        for (const auto& listener : *listeners) ports.insert(listener.port);
    }
    return ports;
}

const Network& linux_network() {
    static const LinuxNetwork network;
    return network;
}

}  // namespace agent::host
