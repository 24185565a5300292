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
        for (const auto& target : chosen.any.of_containers) found.first.push_back(target.port);
        for (const auto& target : chosen.any.of_host) found.second.push_back(target.port);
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

TEST_F(TargetChoice, a_tagged_address_that_no_client_can_use_gives_way_to_the_instance) {
    auto web = *support::make_service("web", {{host, "", 9000}});
    support::change_record(support::edit(web)->at(0), [](auto& record) {
        record.service.ports = {{"admin", 9001}};
        record.service.tagged_addresses = {{"named", {"db.example", 9001}},
                                           {"grpc", {"grpc://127.0.0.1:9002", 0}}};
    });

    const auto chosen = choose_targets(1, web, rules);

    EXPECT_EQ(chosen.at(9001).of_containers, (Targets{{0x0A00'0001, 9001}}));
    EXPECT_EQ(chosen.at(9002).of_containers, (Targets{{0x0A00'0001, 9002}}));
}

TEST_F(TargetChoice, a_named_port_leads_only_to_the_instances_that_have_it) {
    auto mq = *support::make_service(
        "mq", {{host, "", 9000}, {host, "", 9100}, {.node = host, .port = 9200, .draining = true}});
    const auto name_ports = [&](std::size_t place, std::vector<NamedPort> ports) {
        support::change_record(support::edit(mq)->at(place),
                               [&](auto& record) { record.service.ports = ports; });
    };
    name_ports(0, {{"main", 9000, true}, {"admin", 9001}});
    name_ports(2, {{"admin", 9201}});

    const auto chosen = choose_targets(1, mq, rules);

    EXPECT_EQ(chosen.at(9001).of_containers, (Targets{{0x0A00'0001, 9001}}));
    EXPECT_EQ(chosen.at(9201), PortTargets()) << "refused, and not sent to another port";
    EXPECT_EQ(chosen.at(9000).of_containers.size(), 2U);
}

TEST_F(TargetChoice, explains_the_share_of_each_instance_with_the_tag) {
    const auto web =
        support::make_service("web",
                              {{.node = host, .port = 1, .tags = {"v2"}, .weights = {3, 1}},
                               {host, "", 2, {"V2"}},
                               {host, "", 3, {"v2"}},
                               {host, "", 4, {"v2"}, Health::critical},
                               {host, "", 5}});
    cut_off(3);
    rules.unreachable.refusing = rules.unreachable.endpoints;

    std::vector<std::tuple<double, bool, bool>> found;
    for (const auto& one : explain_targets(*web, rules, "v2"))
        found.emplace_back(one.share, one.is_unreachable, one.why.empty());

    EXPECT_EQ(found,
              (decltype(found){
                  {0.75, false, true}, {0.25, false, true}, {0, true, false}, {0, false, false}}));
}

TEST_F(TargetChoice, an_instance_that_stops_loses_only_a_role_of_one) {
    const auto former = [&](const std::string& tag, const std::vector<support::Instance>& after) {
        TagHolders holders;
        EXPECT_EQ(holders.take_former(*support::make_service("db", {{host, "", 1, {tag}}}), tag, 7),
                  UnwantedPeers());
        Ports ports;
        for (int again = 0; again < 2; ++again)
            for (const auto& [to, through] :
                 holders.take_former(*support::make_service("db", after), tag, 7))
                ports.push_back(to.port());
        return ports;
    };

    EXPECT_EQ(former("replica", {{host, "", 1}, {host, "", 2, {"replica"}}}), Ports{1});
    EXPECT_EQ(former("replica", {{host, "", 2, {"replica"}}}), Ports{});
    EXPECT_EQ(former("replica",
                     {{.node = host, .port = 1, .draining = true}, {host, "", 2, {"replica"}}}),
              Ports{});
    EXPECT_EQ(former("primary", {{host, "", 2, {"primary"}}}), Ports{1});
    EXPECT_EQ(former("primary", {{host, "", 1, {"primary"}}, {host, "", 2, {"primary"}}}), Ports{});
}

}  // namespace
}  // namespace agent::connections
