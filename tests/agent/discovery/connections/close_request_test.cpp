#include "agent/discovery/connections/close_request.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

const host::Endpoint dead_v4{boost::asio::ip::make_address("10.0.0.7"), 8080};
const host::Endpoint dead_v6{boost::asio::ip::make_address("fd00::7"), 80};
const std::chrono::steady_clock::time_point tests_began{std::chrono::seconds(5)};
const CloseRequest two_dead{112, 4711, {{dead_v4, tests_began}, {dead_v6, tests_began}}};

TEST(CloseRequest, is_read_as_it_was_written) {
    EXPECT_EQ(decode_close_request(encode(two_dead)), two_dead);
    EXPECT_EQ(decode_close_request("0 0"), CloseRequest());
}

TEST(CloseRequest, refuses_malformed_lines) {
    for (const auto* line : {"",
                             "-1 0",
                             "4294967296 0",
                             "0 0 10.0.0.7:80",
                             "0 0 10.0.0.7 5",
                             "0 0 web:80 5",
                             "0 0 10.0.0.7:80 9223372036854775807"})
        EXPECT_FALSE(decode_close_request(line)) << line;
    std::string many = "0 0";
    for (std::size_t port = 1; port <= dead_endpoints_max + 1; ++port)
        many += " 10.0.0.7:" + std::to_string(port) + " 5";
    EXPECT_FALSE(decode_close_request(many));
}

TEST(CloseRequest, means_no_socket_of_the_agent_and_none_to_another_port) {
    const std::vector<host::TcpConnection> all{{.peer = dead_v4, .inode = 1},
                                               {.peer = dead_v4, .inode = 2, .user = 112},
                                               {.peer = dead_v4, .inode = 0},
                                               {.peer = {dead_v4.address(), 22}, .inode = 3}};

    EXPECT_EQ(choose_sockets(two_dead, all), std::set<std::uint64_t>{1});
}

TEST(CloseRequest, one_socket_that_has_heard_saves_all_to_its_instance) {
    const auto before = tests_began - std::chrono::milliseconds(1);
    const std::vector<host::TcpConnection> all{
        {.peer = dead_v4, .inode = 1},
        {.peer = dead_v4, .inode = 2, .user = 112, .heard = tests_began},
        {.peer = dead_v6, .inode = 3, .heard = before}};

    EXPECT_EQ(choose_sockets(two_dead, all), std::set<std::uint64_t>{3});
}

TEST(CloseRequest, an_open_connection_is_quiet_unless_one_to_its_instance_has_stalled) {
    const std::vector<host::TcpConnection> all{
        {.peer = dead_v4, .inode = 1},  // It is being opened.
        {.peer = dead_v4, .inode = 6, .retransmits = true, .heard = tests_began},
        {.peer = dead_v4, .inode = 2, .heard = tests_began},
        {.peer = dead_v4, .inode = 3, .heard = tests_began},
        {.peer = dead_v6, .inode = 4, .heard = tests_began},
        {.peer = dead_v6, .inode = 5, .has_stalled = true, .heard = tests_began}};

    const auto quiet = find_quiet({1, 2, 4, 6}, all);

    ASSERT_EQ(quiet.size(), 1U);
    EXPECT_EQ(quiet.front().inode, 2U);
}

TEST(UnwantedPeers, are_read_as_they_were_written_and_mean_only_their_virtual_address) {
    const auto at = [](std::uint16_t port) {
        return host::Endpoint(boost::asio::ip::make_address("10.0.0.7"), port);
    };
    const CloseRequest request{112, 1, {}, {{at(1)}, {at(2), 7}}};
    const std::vector<host::TcpConnection> open{
        {at(1), 1}, {at(1), 2, 112}, {at(2), 7}, {at(2), 8}, {at(3), 9}};

    EXPECT_EQ(decode_close_request(encode(request)), request);
    EXPECT_FALSE(decode_close_request("0 0 10.0.0.7:1 @4294967296"));
    EXPECT_EQ(
        choose_unwanted(request, open, [](auto inode) { return static_cast<net::Ipv4>(inode); }),
        (std::set<std::uint64_t>{1, 7}));
}

}  // namespace
}  // namespace agent::connections
