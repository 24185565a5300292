#pragma once
// This host's addresses and sockets. sockets.hpp describes the functions that it also has.
//
// Thread:  any.

#include "agent/base/host/failed_connects.hpp"
#include "agent/base/host/interface.hpp"
#include "agent/base/host/sockets.hpp"
#include "agent/base/net/interfaces.hpp"
#include "coord/base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::host {

class Network : public Interface {
public:
    [[nodiscard]] virtual net::OwnAddresses list_addresses() const = 0;
    // Returns the source address of packets to `other`, or by the default route if that is no IP
    // address; empty if there is none.
    [[nodiscard]] virtual std::string find_source_address(const std::string& other) const = 0;
    // Whether NAT may lead from this interface, or from "all", to 127.0.0.1.
    [[nodiscard]] virtual bool routes_to_loopback(const std::string& interface) const = 0;
    [[nodiscard]] virtual bool has_container_links() const = 0;

    [[nodiscard]] virtual coord::Result<std::vector<Listener>>
    list_listeners(Transport transport) const = 0;
    [[nodiscard]] virtual std::set<std::uint16_t>
    listening_ports(const std::string& control_group) const = 0;
    [[nodiscard]] virtual std::size_t waiting_connections(std::uint16_t port) const = 0;

    [[nodiscard]] virtual coord::Result<void>
    visit_connections(const std::function<void(const TcpConnection&)>& visit) const = 0;
    [[nodiscard]] virtual std::optional<std::uint64_t> count_tcp_timeouts() const = 0;
    [[nodiscard]] virtual std::unique_ptr<FailedConnects> watch_failed_connects() const = 0;

    // The ports of the listeners of both transports.
    [[nodiscard]] coord::Result<std::set<std::uint16_t>> open_ports() const;
};

const Network& linux_network();

}  // namespace agent::host
