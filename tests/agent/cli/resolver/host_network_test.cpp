#include "agent/cli/resolver/host_network.hpp"

#include <gtest/gtest.h>

namespace agent::cli {
namespace {

using NetworkEntries = std::set<std::string>;

TEST(HostNetwork, leaves_out_lifetimes_its_own_link_and_what_daemons_change) {
    EXPECT_EQ(read_network_entries(
                  "address",
                  "2: eth0    inet 10.1.2.3/24 scope global dynamic eth0\\   valid_lft 86sec\n"
                  "5: roster0    inet 192.0.0.53/32 scope site roster0\n\n"),
              NetworkEntries{"address 10.1.2.3/24 on eth0"});
    EXPECT_EQ(read_network_entries("route",
                                   "default via fe80::1 dev eth0 proto ra expires 17sec pref low\n"
                                   "10.4.0.0/24 via 10.1.2.9 dev eth0 proto bird\n"
                                   "10.5.0.7 dev cali12 scope link\n"
                                   "172.17.0.0/16 dev docker0 linkdown\n"),
              (NetworkEntries{"route default via fe80::1 dev eth0 proto ra",
                              "route 172.17.0.0/16 dev docker0"}));
    EXPECT_EQ(read_network_entries("address", "odd"), NetworkEntries{"address odd"});
}

TEST(HostNetwork, only_a_loss_fails) {
    const HostNetwork one{{"rule 5"}, {}};
    const HostNetwork two{{"rule 5", "rule 6"}, {}};

    EXPECT_FALSE(compare_networks(one, two).failed());
    EXPECT_NE(compare_networks(two, one).why().find("rule 6"), std::string::npos);
}

TEST(HostNetwork, the_own_name_keeps_its_addresses_before_those_of_the_link) {
    EXPECT_FALSE(compare_own_name({"10.1.2.3"}, {"10.1.2.3", "192.0.0.53"}).failed());
    EXPECT_FALSE(compare_own_name({"169.254.53.53", "10.1.2.3"}, {"10.1.2.3"}).failed());
    EXPECT_FALSE(compare_own_name({"fd00::1", "127.0.0.2"}, {"fd00::1", "192.0.0.53"}).failed());
    EXPECT_FALSE(compare_own_name({}, {}).failed());
    EXPECT_TRUE(compare_own_name({}, {"fe80::1", "169.254.53.53", "10.1.2.3"}).failed());
    EXPECT_TRUE(compare_own_name({"10.1.2.3"}, {"192.0.0.53"}).failed());
    EXPECT_TRUE(compare_own_name({"127.0.1.1"}, {}).failed());
}

}  // namespace
}  // namespace agent::cli
