#include "agent/discovery/connections/targets.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

class TargetChoice : public ::testing::Test {
protected:
    using Ports = std::vector<int>;

    // Returns the ports for containers, and those for the host. Instances get the ports 1, 2, …
    std::pair<Ports, Ports> ports(std::vector<support::Instance> instances) {
        std::uint16_t port = 0;
        for (auto& instance : instances) instance.port = ++port;
        const auto chosen = choose_targets(1, *support::make_service("web", instances), rules);
        std::pair<Ports, Ports> found;
        for (const auto& target : chosen.of_containers) found.first.push_back(target.port);
        for (const auto& target : chosen.of_host) found.second.push_back(target.port);
        return found;
    }
    void cut_off(std::uint16_t port) {
        rules.unreachable.endpoints.insert({boost::asio::ip::make_address("10.0.0.1"), port});
    }

    std::shared_ptr<const catalog::NodeView> host = support::make_node("host1", "10.0.0.1");
    TargetRules rules{{.minds_meta = true, .zone = "a"}, {0xC612'0000, 15}};
};

TEST_F(TargetChoice, takes_the_instances_that_dns_answers_with) {
    EXPECT_EQ(ports({{.node = host, .zone = "a"},
                     {.node = host, .zone = "b"},
                     {.node = host, .draining = true, .zone = "a"},
                     {.node = host, .zone = "a"}}),
              std::pair(Ports{1, 4}, Ports{}));
}

TEST_F(TargetChoice, leaves_out_unreachable_instances_but_never_the_last) {
    const std::vector<support::Instance> all{{.node = host, .zone = "a"},
                                             {.node = host, .zone = "a"},
                                             {.node = host, .zone = "b"},
                                             {.node = host, .meta = {{"dns-priority", "2"}}}};
    cut_off(1);
    EXPECT_EQ(ports(all).first, Ports{2});
    cut_off(2);
    EXPECT_EQ(ports(all).first, Ports{3});
    cut_off(3);
    EXPECT_EQ(ports(all).first, (Ports{1, 2})) << "and not the one that stands by";
}

TEST_F(TargetChoice, gives_containers_nothing_on_loopback) {
    const support::Instance local{.node = host, .address = "127.0.0.1", .zone = "a"};

    EXPECT_EQ(ports({local}), std::pair(Ports{}, Ports{1}));
    EXPECT_EQ(ports({local, {.node = host, .zone = "b"}}), std::pair(Ports{2}, Ports{1}));
}

TEST_F(TargetChoice, leaves_out_addresses_that_the_kernel_cannot_use) {
    EXPECT_EQ(ports({{.node = host, .address = "2001:db8::1"},
                     {.node = host, .address = "db.example"},
                     {.node = host, .address = "198.18.0.7"},
                     {.node = host}})
                  .first,
              Ports{4});
}

TEST_F(TargetChoice, takes_the_weight_0_only_if_there_is_no_other) {
    const support::Instance weightless{
        .node = host, .health = Health::warning, .weights = {.passing = 1, .warning = 0}};

    EXPECT_EQ(ports({weightless, {.node = host}}).first, Ports{2});
    EXPECT_EQ(ports({weightless}).first, Ports{1});
}

}  // namespace
}  // namespace agent::connections
