#include "agent/cluster/authority/own_address.hpp"

#include "agent/base/host/network.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cluster/authority/address_choice.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "coord/base/async.hpp"
#include "coord/base/result.hpp"
#include "coord/base/server_names.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace agent::authority {

namespace asio = boost::asio;

Routes read_routes(const host::Network& network) {
    return {network.list_addresses(),
            [&network](const auto& to) { return network.find_source_address(to); }};
}

std::vector<std::string> find_named_addresses(const host::Network& network,
                                              const std::string& name,
                                              const std::filesystem::path& last_file) {
    std::vector<std::string> addresses;
    asio::io_context io;
    coord::spawn(io, "find own name", [&]() -> coord::Task<void> {
        const auto found = co_await coord::find_server(name, 0);
        if (!found) co_return;
        for (const auto& one : *found) addresses.push_back(one.address().to_string());
    });
    io.run_for(std::chrono::seconds(1));
    std::ifstream(last_file) >> addresses.emplace_back();
    const auto own = network.list_addresses();
    std::erase_if(addresses, [&](const std::string& one) {
        return net::is_loopback_host(one) || net::find_address(own, one) == nullptr;
    });
    return addresses;
}

// A host with only IPv6 has no route for IPv4. No packet is sent to the address of the example.
std::string find_default_address(const host::Network& network) {
    auto found = network.find_source_address({});
    if (found.empty()) found = network.find_source_address("2001:db8::1");
    const bool is_link_local = found.starts_with("fe80:");
    return is_link_local ? std::string() : found;
}

std::string listen_address(const host::Network& network, const std::string& server) {
    if (net::is_ip_address(server)) return server;
    const auto is_ipv6 = [](const net::OwnAddress& own) {
        return own.address.find(':') != std::string::npos && own.address != "::1" &&
               !own.address.starts_with("fe80:");
    };
    return std::ranges::any_of(network.list_addresses(), is_ipv6) ? "::" : "0.0.0.0";
}

std::string find_port_fault(const host::Network& network,
                            const std::string& address,
                            std::initializer_list<std::uint16_t> ports) {
    asio::io_context io;
    for (const auto port : ports) {
        const asio::ip::tcp::endpoint place(
            asio::ip::make_address(listen_address(network, address)), port);
        asio::ip::tcp::acceptor acceptor(io, place.protocol());
        acceptor.set_option(asio::ip::tcp::acceptor::reuse_address(true));
        coord::Error failed;
        acceptor.bind(place, failed);
        if (failed) {
            return fmt::format("cannot listen on {}: {}",
                               net::format(net::HostPort{address, port}),
                               failed.message());
        }
    }
    return {};
}

std::string find_port_fault(const host::Network& network, const std::string& address) {
    return find_port_fault(network, address, {client_tls_port, peer_tls_port});
}

bool is_of_this_host(const host::Network& network, const std::string& address) {
    return find_port_fault(network, address, {0}).empty();
}

}  // namespace agent::authority
