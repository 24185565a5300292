#include "agent/base/host/sockets.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <unistd.h>

namespace agent::host {
namespace {

using boost::asio::ip::tcp;

class SocketsTest : public testing::Test {
protected:
    // Connects, and keeps both ends.
    void connect(const std::string& address) {
        tcp::socket client(io_);
        client.connect({boost::asio::ip::make_address(address), listener_.local_endpoint().port()});
        ends_.push_back(listener_.accept());
        ends_.push_back(std::move(client));
    }
    [[nodiscard]] tcp::endpoint at(const std::string& address) const {
        return {boost::asio::ip::make_address(address), listener_.local_endpoint().port()};
    }

    boost::asio::io_context io_;
    tcp::acceptor listener_{io_, {tcp::v6(), 0}};  // for IPv4 as well
    std::vector<tcp::socket> ends_;
};

TEST_F(SocketsTest, counts_connections_by_where_they_go) {
    connect("127.0.0.1");
    connect("127.0.0.1");
    connect("127.0.0.2");
    connect("::1");

    ConnectionCounts counts{{at("127.0.0.1"), 7}, {at("::1"), 0}, {at("127.0.0.3"), 0}};
    const auto counted = count_connections(counts);

    ASSERT_TRUE(counted) << counted.error().message();
    EXPECT_EQ(counts,
              (ConnectionCounts{{at("127.0.0.1"), 2}, {at("::1"), 1}, {at("127.0.0.3"), 0}}));
}

TEST_F(SocketsTest, closes_only_connections_to_the_endpoint) {
    connect("127.0.0.1");
    connect("127.0.0.2");
    ConnectionCounts counts{{at("127.0.0.1"), 0}};

    const auto closed = close_connections(counts);

    if (!closed && ::geteuid() != 0) GTEST_SKIP() << "needs root";
    ASSERT_TRUE(closed) << closed.error().message();
    EXPECT_EQ(counts.begin()->second, 1U);
    ConnectionCounts left{{at("127.0.0.1"), 0}, {at("127.0.0.2"), 0}};
    ASSERT_TRUE(count_connections(left));
    EXPECT_EQ(left, (ConnectionCounts{{at("127.0.0.1"), 0}, {at("127.0.0.2"), 1}}));
}

TEST_F(SocketsTest, tells_who_has_opened_the_other_end) {
    for (const auto* address : {"127.0.0.1", "::1"}) {
        connect(address);
        const auto& served = ends_[ends_.size() - 2];

        const auto opener = find_opener(served.local_endpoint(), served.remote_endpoint());

        ASSERT_TRUE(opener) << address << ": " << opener.error().message();
        EXPECT_TRUE(opener.value().is_open);
        EXPECT_EQ(opener.value().user, ::geteuid());
    }
}

TEST_F(SocketsTest, tells_whether_an_agent_asks_for_others) {
    for (const auto* address : {"127.0.0.1", "::1"}) {
        connect(address);
        const auto& served = ends_[ends_.size() - 2];
        const auto near = served.local_endpoint();
        const auto far = served.remote_endpoint();
        EXPECT_FALSE(find_opener(near, far).value().has_freebind);

        constexpr int on = 1;
        ::setsockopt(ends_.back().native_handle(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on);

        EXPECT_TRUE(find_opener(near, far).value().has_freebind);
    }
}

TEST_F(SocketsTest, a_client_that_has_closed_is_nobody) {
    connect("127.0.0.1");
    const auto served = std::move(ends_.front());
    ends_.clear();

    const auto opener = find_opener(served.local_endpoint(), served.remote_endpoint());

    EXPECT_FALSE(opener && opener.value().is_open);
}

TEST_F(SocketsTest, a_listener_at_the_port_of_a_client_is_not_its_socket) {
    const auto opener = find_opener({boost::asio::ip::address_v4::loopback(), 1}, at("127.0.0.1"));

    ASSERT_FALSE(opener);
    EXPECT_EQ(opener.error(), boost::system::errc::no_such_file_or_directory);
}

// "0::/system.slice/x.service" is the line of version 2.
std::string own_control_group() {
    std::ifstream in("/proc/self/cgroup");
    for (std::string line; std::getline(in, line);) {
        if (line.starts_with("0::")) return line.substr(3);
    }
    return {};
}

TEST(ListeningPorts, the_ports_of_both_families_are_found) {
    const auto group = own_control_group();
    const bool is_visible = std::filesystem::exists("/sys/fs/cgroup" + group + "/cgroup.procs") ||
                            std::filesystem::exists("/sys/fs/cgroup/unified" + group);
    if (group.empty() || !is_visible) GTEST_SKIP() << "needs cgroup v2";
    boost::asio::io_context io;
    const tcp::acceptor first(io, {boost::asio::ip::address_v4::loopback(), 0});
    const tcp::acceptor second(io, {boost::asio::ip::address_v6::loopback(), 0});

    const auto ports = listening_ports(group);

    EXPECT_TRUE(ports.contains(first.local_endpoint().port()));
    EXPECT_TRUE(ports.contains(second.local_endpoint().port()));
}

TEST(UdpTable, has_the_sockets_that_the_dump_has) {
    using boost::asio::ip::udp;
    boost::asio::io_context io;
    const udp::socket v4(io, {boost::asio::ip::address_v4::loopback(), 0});
    const udp::socket v6(io, {boost::asio::ip::address_v6::loopback(), 0});
    udp::socket client(io);
    client.connect(v4.local_endpoint());
    const auto count = [](const std::vector<Listener>& all, const udp::socket& socket) {
        const auto at = socket.local_endpoint();
        return std::ranges::count(all, Listener{at.address(), false, at.port(), false});
    };
    std::ifstream v4_table("/proc/net/udp");
    std::ifstream v6_table("/proc/net/udp6");
    std::istringstream damaged("1: 0100007F 0 07\n2: 01:35 0 07\n\n3:");

    const auto of_v4 = parse_udp_table(v4_table);

    EXPECT_EQ(count(list_listeners(Transport::udp).value(), v4), 1);
    EXPECT_EQ(count(of_v4, v4), 1);
    EXPECT_EQ(count(of_v4, client), 0);
    EXPECT_EQ(count(parse_udp_table(v6_table), v6), 1);
    EXPECT_TRUE(parse_udp_table(damaged).empty());
}

TEST(ListeningPorts, an_unknown_control_group_has_none) {
    EXPECT_TRUE(listening_ports("/nowhere.service").empty());
}

}  // namespace
}  // namespace agent::host
