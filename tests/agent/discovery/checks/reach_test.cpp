#include "agent/discovery/checks/reach.hpp"

#include <gtest/gtest.h>

namespace agent::checks {
namespace {

class ReachTest : public testing::Test {
protected:
    ReachTest() { service.port = 80; }

    Listening judge(std::initializer_list<const char*> listeners, bool is_v6_only = false) {
        network.listeners.clear();
        for (const auto* address : listeners)
            network.listeners[80].push_back({boost::asio::ip::make_address(address), is_v6_only});
        return judge_reach(service, node, network).listening;
    }

    ServiceDefinition service;
    std::string node = "10.0.0.5";
    HostNetwork network{
        .addresses = {{"127.0.0.1", 8, "lo"}, {"10.0.0.5", 24, "eth0"}, {"fd00::5", 64, "eth0"}}};
};

TEST_F(ReachTest, one_socket_must_have_the_published_address) {
    EXPECT_EQ(judge({"0.0.0.0"}), Listening::there);
    EXPECT_EQ(judge({"127.0.0.1", "10.0.0.5"}), Listening::there);
    EXPECT_EQ(judge({"127.0.0.1", "::1"}), Listening::not_there);
    EXPECT_EQ(judge({"172.17.0.1"}), Listening::not_there);
    EXPECT_EQ(judge({}), Listening::nowhere);
}

TEST_F(ReachTest, a_socket_must_have_the_family_of_the_address) {
    EXPECT_EQ(judge({"::"}), Listening::there);
    EXPECT_EQ(judge({"::"}, true), Listening::not_there);
    service.address = "fd00::5";
    EXPECT_EQ(judge({"::"}, true), Listening::there);
    EXPECT_EQ(judge({"0.0.0.0"}), Listening::not_there);
}

TEST_F(ReachTest, loopback_is_right_on_a_single_host) {
    node = "127.0.0.1";

    EXPECT_EQ(judge({"127.0.0.1"}), Listening::there);
    EXPECT_EQ(judge({"::1"}), Listening::not_there);
    EXPECT_EQ(judge({"10.0.0.5"}), Listening::not_there);
}

TEST_F(ReachTest, the_sockets_of_this_host_say_nothing_about_a_container) {
    for (const auto* address : {"172.17.0.2", "db.example"}) {
        service.address = address;
        EXPECT_EQ(judge({"127.0.0.1"}), Listening::unknown);
    }
}

TEST_F(ReachTest, a_name_or_a_public_address_may_lead_to_a_socket_of_this_host) {
    for (const auto* address : {"203.0.113.9", "web.example"}) {
        service.address = address;
        EXPECT_EQ(judge({"0.0.0.0"}), Listening::there);
        EXPECT_EQ(judge({}), Listening::unknown);
    }
    service.address = "10.0.0.6";
    EXPECT_EQ(judge({"0.0.0.0"}), Listening::unknown);
}

TEST_F(ReachTest, nat_may_lead_to_any_address_but_to_loopback_only_if_that_is_routed) {
    node = "203.0.113.9";
    EXPECT_EQ(judge({"10.0.0.5"}), Listening::there);
    EXPECT_EQ(judge({"127.0.0.1"}), Listening::not_there);

    node = "10.0.0.5";
    network.routed_to_loopback = {"eth0"};
    EXPECT_EQ(judge({"127.0.0.1"}), Listening::there);
}

TEST_F(ReachTest, no_socket_helps_at_a_lost_address) {
    network.lost = {"10.0.0.4"};
    service.address = "10.0.0.4";

    EXPECT_EQ(judge({"0.0.0.0"}), Listening::not_there);
}

TEST_F(ReachTest, a_service_may_opt_out) {
    service.meta["check-listener"] = "false";

    EXPECT_EQ(judge({"127.0.0.1"}), Listening::there);
}

}  // namespace
}  // namespace agent::checks
