#include "agent/discovery/sinks/desired_set.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/sink_configs.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace {

using agent::Health;

const auto host1 = support::make_node("host1", "10.0.0.1");

TEST(DesiredSet, has_the_instances_of_answers_and_those_that_drain) {
    const auto web = support::make_service(
        "web",
        {{.node = host1, .port = 80},
         {.node = host1, .health = Health::critical},
         {.node = host1, .health = Health::critical, .draining = true},
         {.node = host1, .health = Health::warning, .weights = {.passing = 5, .warning = 0}},
         {.node = host1, .maintenance = true}});

    const auto desired = agent::sinks::desire(*web, {});

    ASSERT_EQ(desired.instances.size(), 3U);
    EXPECT_EQ(desired.instances[0].id, "web-1");
    EXPECT_EQ(desired.instances[0].address, "10.0.0.1");
    EXPECT_FALSE(desired.instances[0].draining);
    EXPECT_TRUE(desired.instances[1].draining);
    EXPECT_TRUE(desired.instances[2].draining) << "its weight is 0";
    EXPECT_EQ(desired.instances[2].weight, 1);
}

TEST(DesiredSet, instances_of_other_zones_stand_by) {
    const auto web =
        support::make_service("web", {{.node = host1, .zone = "a"}, {.node = host1, .zone = "b"}});

    auto sink = support::make_sink("edge");
    sink.zone = "b";
    const auto desired = agent::sinks::desire(*web, sink);

    EXPECT_TRUE(desired.instances[0].backup);
    EXPECT_FALSE(desired.instances[1].backup);
}

TEST(DesiredSet, what_balancers_cannot_take_is_left_out_and_counted) {
    auto web = *support::make_service("web",
                                      {{.node = host1, .address = "db.example"},
                                       {.node = host1, .address = "FD00::1"},
                                       {.node = host1, .address = "fe80::1%eth0"},
                                       {.node = host1, .port = 0},
                                       {.node = host1}});
    support::change_record(support::edit(web)->at(4),
                           [](auto& record) { record.service.id = std::string(1'000, 'x'); });
    const auto sink = support::make_sink("edge", {"*"});

    ASSERT_EQ(agent::sinks::desire(web, sink).instances.size(), 1U);
    EXPECT_EQ(agent::sinks::desire(web, sink).addresses,
              (std::vector<std::string>{"10.0.0.1", "fd00::1"}));
    EXPECT_EQ(agent::sinks::desire(web, sink).instances.front().address, "fd00::1");
    EXPECT_EQ(agent::sinks::desire(web, sink).left_out, 4U);
    EXPECT_FALSE(agent::sinks::follows(sink.services, std::string(1'000, 'x')));
}

TEST(DesiredSet, a_sink_follows_names_and_prefixes) {
    const auto sink = support::make_sink("edge", {"web", "api-*"});

    EXPECT_TRUE(agent::sinks::follows(sink.services, "web"));
    EXPECT_TRUE(agent::sinks::follows(sink.services, "api-2"));
    EXPECT_FALSE(agent::sinks::follows(sink.services, "web-2"));
    EXPECT_TRUE(agent::sinks::follows({"*"}, "x"));
}

TEST(DesiredSet, a_sink_follows_the_core_only_by_its_name) {
    EXPECT_FALSE(agent::sinks::follows({"*", "con*"}, "consul"));
    EXPECT_TRUE(agent::sinks::follows({"consul"}, "consul"));
}

TEST(DesiredSet, as_json_it_has_all_fields) {
    const auto web = support::make_service("web",
                                           {{.node = host1,
                                             .address = "fd00::1",
                                             .port = 80,
                                             .tags = {"a\xff"},
                                             .meta = {{"rack", "7"}}}});
    const agent::sinks::DesiredSet set{
        std::make_shared<const agent::sinks::DesiredService>(agent::sinks::desire(*web, {}))};

    const auto encoded = boost::json::serialize(agent::sinks::to_json(set));

    EXPECT_EQ(
        encoded,
        R"({"services":[{"name":"web","instances":[)"
        R"({"id":"web-1","node":"host1","address":"fd00::1","port":80,)"
        R"("endpoint":"[fd00::1]:80","weight":1,"zone":"","tags":["a)"
        "\xEF\xBF\xBD"
        R"("],"meta":{"rack":"7"},"backup":false,"draining":false}],)"
        R"("addresses":["fd00::1"],"in_service":true,"lower_name":"web","nginx_zone":"68k"}]})");
}

TEST(DesiredSet, none_stands_by_if_the_first_cannot_be_carried) {
    const auto web =
        support::make_service("web",
                              {{.node = host1, .port = 0},
                               {.node = host1, .port = 81, .meta = {{"dns-priority", "2"}}},
                               {.node = host1, .port = 82, .meta = {{"dns-priority", "3"}}}});

    const auto desired = agent::sinks::desire(*web, {});

    ASSERT_EQ(desired.instances.size(), 2U);
    EXPECT_EQ(desired.left_out, 1U);
    EXPECT_FALSE(desired.instances[0].backup);
    EXPECT_FALSE(desired.instances[1].backup);
}

TEST(DesiredSet, its_json_is_read_again_if_every_instance_is_whole) {
    const auto web = agent::sinks::resize({.name = "web", .instances = {}}, 2);
    const auto json =
        agent::sinks::to_json({std::make_shared<const agent::sinks::DesiredService>(web)});

    const auto read = agent::sinks::parse_desired_set(json);
    ASSERT_TRUE(read && read->size() == 1);
    EXPECT_EQ(*read->front(), web);

    for (const auto& [key, wrong] :
         std::initializer_list<std::pair<const char*, boost::json::value>>{
             {"address", "example.com"},
             {"address", "::1 ssl"},
             {"port", 0},
             {"port", 65536},
             {"weight", 0},
             {"tags", "a"}}) {
        auto broken = json;
        broken["services"].at(0).at("instances").at(1).as_object()[key] = wrong;
        EXPECT_FALSE(agent::sinks::parse_desired_set(broken)) << key << " " << wrong;
    }
    auto broken = json;
    broken["services"].at(0).as_object()["addresses"] = {"10.0.0.1 evil"};
    EXPECT_FALSE(agent::sinks::parse_desired_set(broken));
    EXPECT_FALSE(agent::sinks::parse_desired_set({}));
}

TEST(DesiredSet, a_service_is_made_larger_or_smaller) {
    const auto web = support::make_service("web", {{.node = host1, .port = 81}, {.node = host1}});
    const auto desired = agent::sinks::desire(*web, {});

    const auto three = agent::sinks::resize(desired, 3);

    EXPECT_EQ(agent::sinks::resize(desired, 1).instances.size(), 1U);
    ASSERT_EQ(three.instances.size(), 3U);
    EXPECT_EQ(three.instances[0], desired.instances[0]);
    EXPECT_EQ(three.instances[2].id, "web-3");
    EXPECT_EQ(three.instances[2].port, 81);
}

}  // namespace
