#include "agent/cluster/authority/address_choice.hpp"

#include "agent/base/config/config.hpp"

#include <gtest/gtest.h>

namespace agent::authority {
namespace {

// A host with a network for the cluster, and another one with the default route.
class AddressChoice : public testing::Test {
protected:
    [[nodiscard]] Routes routes() const {
        return {addresses, [this](const std::string& to) {
                    for (const auto& own : addresses)
                        if (net::is_in_subnet(to, own)) return own.address;
                    return by_default;
                }};
    }
    [[nodiscard]] std::string choose(const std::string& current = "127.0.0.1") const {
        return choose_address(find_address_hints(settings), current, routes());
    }
    [[nodiscard]] std::string
    choose(HostRole role, const std::string& current, const std::string& former = {}) const {
        Credentials host;
        host.role = role;
        host.address = current;
        host.servers = servers;
        return choose_address(host, former, routes());
    }

    config::Config settings;
    net::OwnAddresses addresses{{"127.0.0.1", 8}, {"192.168.1.5", 24}, {"10.0.0.5", 24}};
    std::string by_default = "192.168.1.5";
    std::vector<std::string> servers{"10.0.0.4", "10.0.0.1"};
};

TEST_F(AddressChoice, a_host_on_its_own_stays_on_loopback) {
    EXPECT_EQ(choose(), "127.0.0.1");
    settings.coord.connect = "127.0.0.1:2181,localhost,[::1]:2181/chroot";
    EXPECT_EQ(choose(), "127.0.0.1");
}

TEST_F(AddressChoice, a_client_of_an_ensemble_takes_the_route_to_it) {
    settings.coord.connect = "127.0.0.1:2181,10.0.0.1/chroot";
    EXPECT_EQ(choose(), "10.0.0.5");
    settings.coord.connect = "zookeeper.example:2181";
    EXPECT_EQ(choose(), "192.168.1.5");
}

TEST_F(AddressChoice, a_server_takes_the_address_of_its_core) {
    settings.http.listen = {"0.0.0.0:8500"};
    settings.coord.peer_address = "10.0.0.5:2888";

    EXPECT_EQ(choose(), "10.0.0.5");
}

TEST_F(AddressChoice, a_listener_on_all_addresses_takes_the_default_route) {
    for (auto* listen : {&settings.http.listen, &settings.dns.listen, &settings.coord.listen}) {
        *listen = {"0.0.0.0:1"};
        EXPECT_EQ(choose(), "192.168.1.5");
        *listen = {"127.0.0.1:1"};
    }
}

TEST_F(AddressChoice, without_a_default_route_a_host_stays_in_its_subnet) {
    settings.http.listen = {"[::]:8500"};
    by_default.clear();

    EXPECT_EQ(choose(), "192.168.1.5");
    EXPECT_EQ(choose("10.0.0.5"), "10.0.0.5");
    EXPECT_EQ(choose("10.0.0.4"), "10.0.0.5");
    EXPECT_EQ(choose("10.9.9.9"), "10.9.9.9");
}

TEST_F(AddressChoice, a_member_moves_only_if_its_address_is_lost_or_its_former_one_is_back) {
    EXPECT_EQ(choose(HostRole::agent, "10.9.9.9"), "10.0.0.5");
    EXPECT_EQ(choose(HostRole::agent, "192.168.1.5"), "192.168.1.5");
    EXPECT_EQ(choose(HostRole::agent, "192.168.1.5", "10.0.0.5"), "10.0.0.5");
}

TEST_F(AddressChoice, a_server_moves_only_within_its_subnet_and_not_alone) {
    EXPECT_EQ(choose(HostRole::server, "10.0.0.4"), "10.0.0.5");
    EXPECT_EQ(choose(HostRole::server, "10.9.9.9"), "10.9.9.9");
    servers = {"10.0.0.4"};
    EXPECT_EQ(choose(HostRole::server, "10.0.0.4"), "10.0.0.4");
}

}  // namespace
}  // namespace agent::authority
