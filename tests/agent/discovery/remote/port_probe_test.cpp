#include "agent/discovery/remote/port_probe.hpp"

#include "tests/support/remote_instances.hpp"
#include "tests/support/run_until.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::remote {
namespace {

TEST(PortProbe, chooses_five_ports_of_serving_instances_and_the_proven_one_first) {
    catalog::RemoteTree tree;
    tree.put(support::remote_znode({"east", "ill", "web", Health::critical, "192.0.2.2"}));
    tree.put(support::remote_znode({"east", "named", "web", Health::passing, "db.example"}));
    tree.put(support::remote_znode({"east", "well"}));
    for (std::uint16_t port = 1; port <= 50; ++port)
        tree.put(
            support::remote_znode({.site = "north", .id = std::to_string(port), .port = port}));
    tree.take_changed();
    std::minstd_rand random(1);  // NOLINT(cert-msc*): the test repeats
    const net::HostPort proven{"192.0.2.9", 1};

    EXPECT_THAT(choose_ports(tree.services(), "east", proven, random),
                testing::ElementsAre(proven, net::HostPort{"192.0.2.1", 80}));
    EXPECT_EQ(choose_ports(tree.services(), "north", {}, random).size(), 5U);
    EXPECT_TRUE(choose_ports(tree.services(), "south", proven, random).empty());
}

TEST(PortProbe, finds_the_port_that_accepts) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    const auto prober = host::make_linux_prober(io);
    const tcp::endpoint loopback(boost::asio::ip::address_v4::loopback(), 0);
    const tcp::acceptor open(io, loopback);
    const tcp::socket closed(io, loopback);
    const net::HostPort accepts{"127.0.0.1", open.local_endpoint().port()};
    const net::HostPort refuses{"127.0.0.1", closed.local_endpoint().port()};

    EXPECT_EQ(coord::run_task(io, try_ports(io, *prober, {refuses, accepts})), accepts);
    EXPECT_EQ(coord::run_task(io, try_ports(io, *prober, {refuses})), std::nullopt);
}

}  // namespace
}  // namespace agent::remote
