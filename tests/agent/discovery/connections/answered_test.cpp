#include "agent/discovery/connections/answered.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/random_service.hpp"
#include "tests/support/remote_instances.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

const auto answering_host = support::make_node("host7", "10.0.0.7");

host::Endpoint answered_at(const char* address) {
    return {boost::asio::ip::make_address(address), 8080};
}

TEST(AnsweredEndpoints, has_only_instances_in_answers_with_an_address_and_a_port) {
    AnsweredEndpoints answered({});

    answered.put(
        "web",
        support::make_service("web",
                              {{.node = answering_host},
                               {.node = nullptr, .address = "::ffff:10.0.0.1"},
                               {.node = nullptr, .address = "10.0.0.2", .health = Health::critical},
                               {.node = nullptr, .address = "10.0.0.3", .draining = true},
                               {.node = nullptr, .address = "10.0.0.4", .port = 0},
                               {.node = nullptr, .address = "web.example"}}));

    EXPECT_EQ(answered.node_at(answered_at("10.0.0.7")), "host7");
    EXPECT_EQ(answered.put("web", nullptr),
              (std::vector{answered_at("10.0.0.7"), answered_at("10.0.0.1")}));
}

TEST(AnsweredEndpoints, finds_the_node_of_an_address_in_another_spelling) {
    AnsweredEndpoints answered({});

    answered.put("web", support::make_service("web", {{answering_host, "::ffff:10.0.0.1"}}));

    EXPECT_EQ(answered.node_at(answered_at("10.0.0.1")), "host7");
}

TEST(AnsweredEndpoints, keeps_an_endpoint_while_any_service_has_it) {
    AnsweredEndpoints answered({});
    for (const auto* name : {"web", "api"})
        answered.put(name, support::make_service(name, {{.node = answering_host}}));

    EXPECT_TRUE(answered.put("web", nullptr).empty());
    EXPECT_TRUE(answered.put("api", support::make_service("api", {{answering_host}})).empty());
    EXPECT_EQ(answered.services_at(answered_at("10.0.0.7")), std::set<std::string>{"api"});
}

TEST(AnsweredEndpoints, an_endpoint_that_is_the_last_of_one_service_has_no_others) {
    AnsweredEndpoints answered({});
    const auto silent = answered_at("10.0.0.7");
    answered.put(
        "web",
        support::make_service("web", {{answering_host}, {.node = nullptr, .address = "10.0.0.1"}}));
    EXPECT_TRUE(answered.has_others(silent, {silent}));

    answered.put("api", support::make_service("api", {{answering_host}}));

    EXPECT_FALSE(answered.has_others(silent, {silent}));
}

TEST(AnsweredEndpoints, has_the_instances_of_a_site_while_the_name_has_failed_over_to_it) {
    sites::Sites sites{{support::linked_site("east"), support::own_site("west")}, {{"web"}}};
    const auto whole = [&](Health at_home) {
        const auto east = support::make_service(
            "web", {{answering_host}, {.node = nullptr, .address = "10.0.0.8"}});
        const auto west = support::make_service(
            "web", {{.node = nullptr, .address = "10.0.0.1", .health = at_home}});
        return catalog::make_whole(
            "web",
            catalog::arrange(west, {{"east", east->instances}}, sites, sites.rule_of("web")));
    };
    AnsweredEndpoints answered({.where = {catalog::Scope::plain}});
    const auto one = answered_at("10.0.0.7");
    const auto other = answered_at("10.0.0.8");

    answered.put("web", whole(Health::critical));

    EXPECT_EQ(answered.node_at(one), "host7.east");
    EXPECT_TRUE(answered.has_others(one, {one}));
    EXPECT_FALSE(answered.has_others(one, {one, other}));
    EXPECT_TRUE(answered.put("web", whole(Health::critical)).empty());
    EXPECT_EQ(answered.put("web", whole(Health::passing)), (std::vector{one, other}));

    sites.rules.front().to = {"east", "west"};
    answered.put("web", whole(Health::passing));

    EXPECT_FALSE(answered.has_others(one, {one, other})) << "the passive instance takes no client";
}

TEST(AnsweredEndpoints, has_the_primary_of_another_site_while_this_site_has_only_a_replica) {
    const sites::Sites sites{{support::linked_site("east"), support::own_site("west")}, {{"db"}}};
    const auto tagged = [](const char* address, const char* tag) {
        auto db = *support::make_service("db", {{nullptr, address}});
        for (auto& instance : support::edit(db))
            support::change_record(instance, [&](auto& record) { record.service.tags = {tag}; });
        return std::make_shared<const catalog::ServiceView>(db);
    };
    const auto east = tagged("10.0.0.8", "primary");
    const auto whole = [&](const char* at_home) {
        return catalog::make_whole("db",
                                   catalog::arrange(tagged("10.0.0.1", at_home),
                                                    {{"east", east->instances}},
                                                    sites,
                                                    sites.rule_of("db")));
    };
    AnsweredEndpoints answered({.where = {catalog::Scope::plain}});
    const auto primary = answered_at("10.0.0.8");

    answered.put("db", whole("replica"));

    EXPECT_TRUE(answered.contains(primary));
    EXPECT_EQ(answered.put("db", whole("Primary")), std::vector{primary});
}

TEST(AnsweredEndpoints, has_an_instance_of_another_site_whose_tag_is_below_the_minimum_here) {
    const sites::Sites sites{{support::linked_site("east"), support::own_site("west")},
                             {{"web", 2}}};
    for (const std::string tag : {"v2", "primary"}) {
        auto east = *support::make_service("web", {{nullptr, "10.0.0.8"}});
        auto west = *support::make_service("web", {{answering_host}, {nullptr, "10.0.0.1"}});
        for (auto* service : {&east, &west})
            for (auto& instance : support::edit(*service))
                if (instance.address() != "10.0.0.1")
                    support::change_record(instance,
                                           [&](auto& record) { record.service.tags = {tag}; });
        const auto here = std::make_shared<const catalog::ServiceView>(west);
        const auto abroad =
            catalog::arrange(here, {{"east", east.instances}}, sites, sites.rule_of("web"));
        AnsweredEndpoints answered({.where = {catalog::Scope::plain}});

        answered.put("web", catalog::make_whole("web", abroad));

        EXPECT_EQ(answered.contains(answered_at("10.0.0.8")), tag == "v2");
    }
}

TEST(AnsweredEndpoints, an_instance_with_any_silent_port_is_not_another_one) {
    auto web = *support::make_service("web", {{answering_host}, {nullptr, "10.0.0.8"}});
    for (auto& instance : support::edit(web))
        support::change_record(
            instance, [](auto& record) { record.service.ports.emplace_back().port = 9001; });
    const sites::Sites sites{{support::linked_site("east"), support::own_site("west")}, {{"web"}}};
    const auto abroad =
        catalog::arrange(nullptr, {{"east", web.instances}}, sites, sites.rule_of("web"));
    const host::Endpoint one(answered_at("10.0.0.7").address(), 9001);
    const host::Endpoint other(answered_at("10.0.0.8").address(), 9001);
    for (const auto& view :
         {std::make_shared<const catalog::ServiceView>(web), catalog::make_whole("web", abroad)}) {
        AnsweredEndpoints answered({.where = {catalog::Scope::plain}});

        answered.put("web", view);

        EXPECT_TRUE(answered.has_others(one, {one}));
        EXPECT_FALSE(answered.has_others(one, {one, other}));
    }
}

std::set<host::Endpoint> select_endpoints(const catalog::ServiceView& service,
                                          const verdict::Question& question) {
    std::set<host::Endpoint> all;
    for (const auto& choice : verdict::select(service, question))
        if (verdict::is_in(choice.rule))
            all.emplace(boost::asio::ip::make_address(std::string(choice.instance->address())),
                        choice.instance->record.port());
    return all;
}

TEST(AnsweredEndpoints, follows_random_changes_as_if_it_selected_anew) {
    const verdict::Question question{.minds_meta = true};
    support::RandomService web(8, 75);  // It often fails open.
    AnsweredEndpoints answered(question);
    std::set<host::Endpoint> before;
    for (int step = 0; step < 2000; ++step) {
        web.change();
        const auto gone = answered.put("web", web.view());

        const auto now = select_endpoints(*web.view(), question);
        for (const auto& endpoint : now) ASSERT_TRUE(answered.contains(endpoint)) << step;
        std::erase_if(before, [&](const auto& endpoint) { return now.contains(endpoint); });
        ASSERT_EQ(std::set(gone.begin(), gone.end()), std::exchange(before, now)) << step;
    }
    EXPECT_EQ(answered.put("web", nullptr).size(), before.size());
}

}  // namespace
}  // namespace agent::connections
