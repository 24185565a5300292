#include "agent/base/host/network.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address_v4.hpp>
#include <boost/asio/ip/address_v6.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <gtest/gtest.h>

namespace agent::host {
namespace {

TEST(OpenPorts, of_both_protocols_are_found_and_connections_are_none) {
    using boost::asio::ip::tcp;
    using boost::asio::ip::udp;
    boost::asio::io_context io;
    const tcp::acceptor server(io, {boost::asio::ip::address_v4::loopback(), 0});
    const udp::socket resolver(io, {boost::asio::ip::address_v6::loopback(), 0});
    tcp::socket client(io);
    client.connect(server.local_endpoint());

    const auto ports = linux_network().open_ports().value();

    EXPECT_TRUE(ports.contains(server.local_endpoint().port()));
    EXPECT_TRUE(ports.contains(resolver.local_endpoint().port()));
    EXPECT_FALSE(ports.contains(client.local_endpoint().port()));
}

TEST(LinuxNetwork, packets_to_loopback_come_from_loopback) {
    EXPECT_EQ(linux_network().find_source_address("127.0.0.1"), "127.0.0.1");
}

}  // namespace
}  // namespace agent::host
