#include "modules/fleet/jobs/host_choice.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using Hosts = std::vector<std::string>;

class HostChoice : public testing::Test {
protected:
    HostChoice() {
        NodeRecord in_a;
        in_a.zone = "a";
        in_a.meta = {{"rack", "7"}};
        NodeRecord external;
        external.external = true;
        const auto web2 = support::make_node("web2", "", in_a);
        const auto web10 = support::make_node("web10", "");
        const auto db = support::make_node("DB", "", in_a);
        const auto printer = support::make_node("printer", "", external);
        catalog.nodes = {db, printer, web10, web2};
        catalog.services = {
            support::make_service("db", {{.node = db}}),
            support::make_service("web",
                                  {{.node = web10, .tags = {"canary"}, .meta = {{"rack", "9"}}},
                                   {.node = web2},
                                   {.node = printer}}),
            support::make_service("cache", {{.node = web10}, {.node = db}})};
    }
    [[nodiscard]] Parsed<Job> choose(Hosts on, std::string batch = {}) const {
        return address({}, {std::move(on), std::move(batch)}, {catalog, absent, is_eligible});
    }
    [[nodiscard]] Hosts hosts(Hosts on) const {
        return choose(std::move(on)).value.value_or(Job()).hosts;
    }

    catalog::SavedCatalog catalog;
    std::vector<bulletins::AbsentHost> absent{{.node = "web3", .services = {"web"}},
                                              {.node = "old", .why = bulletins::Absence::revoked}};
    std::function<bool(const std::string&)> is_eligible;
};

TEST_F(HostChoice, by_each_key) {
    EXPECT_EQ(hosts({"all"}), (Hosts{"DB", "web2", "web10"}));
    EXPECT_EQ(hosts({"service=WEB"}), (Hosts{"web2", "web10"}));
    EXPECT_EQ(hosts({"tag=canary"}), Hosts{"web10"});
    EXPECT_EQ(hosts({"zone=a"}), (Hosts{"DB", "web2"}));
    EXPECT_EQ(hosts({"meta.rack=7"}), (Hosts{"DB", "web2"}));
    EXPECT_EQ(hosts({"web*"}), (Hosts{"web2", "web10"}));
}

TEST_F(HostChoice, values_widen_and_terms_narrow) {
    EXPECT_EQ(hosts({"db,web2"}), (Hosts{"DB", "web2"}));
    EXPECT_EQ(hosts({"service=web", "zone=a"}), Hosts{"web2"});
    EXPECT_EQ(hosts({"service=web,zone=a"}), Hosts{"web2"});
    EXPECT_EQ(hosts({"service=web,db,zone=a"}), (Hosts{"DB", "web2"}));
    EXPECT_EQ(hosts({"web*,zone=a"}), Hosts{"web2"});
    EXPECT_EQ(hosts({"service=web", "meta.rack=9"}), Hosts{"web10"});
    EXPECT_EQ(hosts({"all", "tag=Canary"}), Hosts{"web10"});
}

TEST_F(HostChoice, a_repeated_key_narrows) {
    EXPECT_EQ(hosts({"service=web", "service=cache"}), Hosts{"web10"});
    EXPECT_EQ(hosts({"service=web,service=cache"}), Hosts{"web10"});
    EXPECT_EQ(hosts({"web*", "node=db,web2"}), Hosts{"web2"});
    EXPECT_FALSE(choose({"db", "web2"}).value);
    EXPECT_FALSE(choose({"meta.rack=7", "meta.rack=9", "service=web"}).value);
}

TEST_F(HostChoice, a_value_that_matches_nothing_is_named) {
    for (const auto& [word, value] : {std::pair{"service=web,wbe", "service=wbe"},
                                      {"service=web,web2", "service=web2"},
                                      {"zone=a,b", "zone=b"},
                                      {"tag=canary,x*", "tag=x*"},
                                      {"meta.rack=7,8", "meta.rack=8"},
                                      {"web2,wbe*", "host=wbe*"}})
        EXPECT_EQ(choose({word}).error, std::string("no host matches ") + value);

    is_eligible = [](const auto& host) { return host.starts_with("web"); };

    EXPECT_TRUE(choose({"web2,db"}).error.ends_with("matches host=db"));
}

TEST_F(HostChoice, an_absent_host_gets_nothing_unless_it_surely_matches) {
    EXPECT_EQ(hosts({"web2,web3", "zone=a"}), Hosts{"web2"});

    is_eligible = [](const auto&) { return true; };

    for (const auto* word : {"zone=a", "tag=canary", "service=web,meta.rack=7"}) {
        EXPECT_EQ(choose({word}).value->away, Hosts{}) << word;
        EXPECT_EQ(choose({word}).value->left_out, Hosts{"web3"}) << word;
    }
    EXPECT_EQ(choose({"service=web"}).value->away, Hosts{"web3"});
}

TEST_F(HostChoice, a_choice_of_nothing_is_an_error) {
    for (const auto* term : {"",
                             "service=",
                             "service=web,",
                             "servise=web",
                             "meta.=1",
                             "service=none",
                             "web2,wbe10",
                             "printer",
                             "old"})
        EXPECT_FALSE(choose({term}).value) << term;
    EXPECT_FALSE(choose({}).value);
}

TEST_F(HostChoice, an_absent_host_is_away_unless_it_was_named) {
    EXPECT_EQ(choose({"service=web"}).value->away, Hosts{"web3"});
    EXPECT_EQ(choose({"service=db"}).value->away, Hosts{});
    EXPECT_EQ(hosts({"web2,web3"}), (Hosts{"web2", "web3"}));

    is_eligible = [](const auto& host) { return host.starts_with("web"); };

    EXPECT_EQ(hosts({}), (Hosts{"web2", "web10"}));
    EXPECT_EQ(choose({"web2,web3"}).value->away, Hosts{"web3"});
}

TEST_F(HostChoice, a_batch_has_at_least_one_host) {
    for (const auto& [written, batch] :
         {std::pair{"", 0U}, {"10%", 1U}, {"70%", 2U}, {"2", 2U}, {"500", 3U}})
        EXPECT_EQ(choose({"all"}, written).value->batch, batch) << written;
    for (const auto* written : {"0", "0%", "101%", "-1", "%", "half"})
        EXPECT_FALSE(choose({"all"}, written).value) << written;
}

TEST_F(HostChoice, a_service_that_fits_into_a_batch_is_a_group) {
    using Groups = std::vector<std::vector<std::uint32_t>>;

    EXPECT_EQ(choose({"all"}, "2").value->groups,
              (Groups{{0, 2}}));  // web has an instance elsewhere
    EXPECT_EQ(choose({"web*"}, "2").value->groups, Groups{});
}

TEST_F(HostChoice, with_a_batch_broken_hosts_go_first_and_needed_ones_last) {
    const auto& nodes = catalog.nodes;  // DB, printer, web10, web2
    catalog.services = {support::make_service(
        "web", {{.node = nodes[0]}, {.node = nodes[2], .health = Health::critical}})};

    EXPECT_EQ(choose({"all"}, "1").value->hosts, (Hosts{"web10", "web2", "DB"}));
    EXPECT_EQ(hosts({"all"}), (Hosts{"DB", "web2", "web10"}));

    catalog.services = {support::make_service("web", {{.node = nodes[0]}})};
    Fleet fleet{catalog, absent};
    EXPECT_EQ(address({}, {{"all"}, "1"}, fleet).value->hosts.front(), "DB");
    fleet.find_expected = [](const auto&) { return 3U; };
    EXPECT_EQ(address({}, {{"all"}, "1"}, fleet).value->hosts.back(), "DB");
}

TEST_F(HostChoice, with_a_batch_a_host_that_clients_cannot_reach_goes_first) {
    NodeRecord of_clients;
    of_clients.problems = {{.name = "instance_unreachable", .about = "web10", .service = "web"}};
    catalog.nodes.push_back(support::make_node("x", "", of_clients));

    EXPECT_EQ(choose({"service=web"}, "1").value->hosts, (Hosts{"web10", "web2"}));
}

TEST_F(HostChoice, no_two_servers_are_in_one_batch_or_reboot_together) {
    NodeRecord server;
    server.raft_id = "1";
    catalog = {};
    for (const auto* name : {"a", "b", "c"})
        catalog.nodes.push_back(support::make_node(name, "", server));

    EXPECT_EQ(choose({"all"}, "3").value->groups,
              (std::vector<std::vector<std::uint32_t>>{{0, 1}, {0, 2}, {1, 2}}));

    Fleet fleet{catalog, absent};
    EXPECT_TRUE(address({}, {{"all"}}, fleet).value->groups.empty()) << "without a batch";
    fleet.reboots = [](const auto& host) { return host != "b"; };
    EXPECT_EQ(address({}, {{"all"}}, fleet).value->groups,
              (std::vector<std::vector<std::uint32_t>>{{0, 2}}));
}

}  // namespace
}  // namespace agent::jobs
