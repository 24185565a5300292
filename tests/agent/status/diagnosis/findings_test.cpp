#include "agent/status/diagnosis/findings.hpp"

#include "tests/support/catalog_step.hpp"

#include <gtest/gtest.h>

namespace agent::diagnosis {
namespace {

using std::chrono_literals::operator""s;
using enum bulletins::FindingKind;

constexpr std::int64_t today_ms = 1'000'000'000;

// Four hosts, and an ill instance "web-1" on host1.
class FindingsTest : public testing::Test {
protected:
    FindingsTest() {
        for (int i = 1; i <= 4; ++i) {
            const auto number = std::to_string(i);
            nodes.push_back(support::make_node("host" + number, "10.0.0." + number));
            ill.publish(support::changed_nodes({{nullptr, nodes.back()}}));
        }
    }

    void fail_web() {
        auto service =
            *support::make_service("web", {{.node = nodes[0], .health = Health::critical}});
        support::change_record(support::edit(service)->at(0), [](auto& record) {
            Check check;
            check.definition.id = "http";
            check.definition.service_id = "web-1";
            check.status.output = "HTTP 500";
            record.checks = {check};
        });
        support::edit(service)->at(0).since_ms = today_ms - 5;
        web = std::make_shared<const catalog::ServiceView>(std::move(service));
        ill.publish(support::changed_services({{nullptr, web}}));
    }

    void lose(int number) {
        const auto node = nodes[static_cast<std::size_t>(number - 1)];
        ill.publish(support::changed_nodes({{node, nullptr}}));
        hosts.absent.push_back({.node = node->record.name,
                                .why = bulletins::Absence::lost,
                                .since_ms = today_ms - number});
    }

    void say(const std::string& by, Sighting saw) {
        Report report;
        if (const auto known = reports.find(by); known != reports.end()) report = *known->second;
        report.saw.push_back(std::move(saw));
        reports[by] = std::make_shared<const Report>(std::move(report));
    }

    const std::vector<bulletins::Finding>& conclude(std::chrono::seconds after = 0s) {
        return findings.conclude({ill, reports, hosts, today_ms, start + after, servers});
    }

    std::vector<std::shared_ptr<const catalog::NodeView>> nodes;
    std::shared_ptr<const catalog::ServiceView> web;
    IllList ill;
    Reports reports;
    bulletins::HostsBulletin hosts{.known = 4};
    std::vector<bulletins::CoreServer> servers;
    Findings findings;
    std::chrono::steady_clock::time_point start{100s};
};

TEST_F(FindingsTest, waits_for_all_witnesses) {
    fail_web();
    EXPECT_TRUE(conclude().empty());
    EXPECT_TRUE(findings.is_waiting());

    const Sighting refused{"web", "web-1", "host1", Port::refused, {}, {}, {}, false, false, 8080};
    say("host1", refused);
    for (const auto& witness : choose_witnesses({"web", "web-1", "host1"}, ill.hosts()))
        say(witness, refused);

    const auto& found = conclude();
    EXPECT_FALSE(findings.is_waiting());
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].id, "web/web-1@host1");
    EXPECT_EQ(found[0].kind, check_failed);
    EXPECT_EQ(found[0].since_ms, today_ms - 5);
    EXPECT_EQ(found[0].evidence.size(), 3U);
    EXPECT_EQ(found[0].evidence[0],
              (bulletins::Evidence{"host1", "TCP port 8080 refuses connections"}));
}

TEST_F(FindingsTest, goes_on_without_a_witness_that_says_nothing) {
    fail_web();
    conclude();

    const auto& found = conclude(Findings::patience);

    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].kind, check_failed);
    EXPECT_EQ(found[0].cause, "check http: HTTP 500");
    ill.publish(support::changed_services({{web, nullptr}}));
    EXPECT_TRUE(conclude().empty());
}

TEST_F(FindingsTest, names_a_lost_host) {
    hosts.known = 5;
    lose(2);
    conclude();
    say("host1", {.host = "host2", .port = Port::open, .asked = 80});

    const auto& found = conclude(Findings::patience);

    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].id, "host2");
    EXPECT_EQ(found[0].kind, agent_gone);
}

TEST_F(FindingsTest, says_that_a_lost_server_was_removed) {
    hosts.known = 5;
    lose(2);
    conclude();
    const auto is_called_removed = [&](bool was_server, const std::string& listed) {
        hosts.absent[0].was_server = was_server;
        servers = {{.node = "host1"}, {.node = listed}};
        return conclude(Findings::patience).at(0).cause.starts_with("its server was removed");
    };

    EXPECT_TRUE(is_called_removed(true, "host3"));
    EXPECT_FALSE(is_called_removed(true, "host2"));
    EXPECT_FALSE(is_called_removed(true, ""));
    EXPECT_FALSE(is_called_removed(false, "host3"));
}

TEST_F(FindingsTest, a_lost_server_that_has_stayed_connected_cannot_write) {
    hosts.known = 5;
    lose(2);
    conclude();
    const auto kind_with = [&](bool is_connected, std::int64_t since_ms) {
        servers = {{.node = "host2", .is_connected = is_connected, .since_ms = since_ms}};
        return conclude(Findings::patience).at(0).kind;
    };

    EXPECT_EQ(kind_with(true, today_ms - 1000), disk_full);
    EXPECT_EQ(kind_with(false, today_ms - 1000), host_unreachable);
    EXPECT_EQ(kind_with(true, today_ms), host_unreachable) << "it is just coming back";
}

TEST_F(FindingsTest, an_ill_host_whose_server_stores_nothing_has_a_full_disk) {
    NodeRecord full;
    full.conditions = {{"disk_full", "the disk of / is full"}};
    ill.publish(
        support::changed_nodes({{nodes[1], support::make_node("host2", "10.0.0.2", full)}}));
    conclude();
    servers = {{.node = "host2", .is_connected = true, .is_stuck = true}};

    const auto& found = conclude(Findings::patience);

    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].kind, disk_full);
}

TEST_F(FindingsTest, concludes_nothing_if_half_of_the_hosts_are_lost) {
    lose(2);
    lose(3);

    const auto& found = conclude();

    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].kind, own_network);
    EXPECT_EQ(found[0].hosts, 2U);

    hosts.absent[1].since_ms -= 3'600'000;  // One after the other: these are two problems.
    conclude();
    EXPECT_EQ(conclude(Findings::patience).size(), 2U);
}

TEST_F(FindingsTest, hosts_that_disappear_together_have_one_cause) {
    hosts.known = 100;
    for (const int number : {2, 3, 4}) lose(number);
    conclude();

    for (const auto& one : conclude(Findings::patience))
        EXPECT_EQ(one.kind, network_part) << one.id;
    EXPECT_EQ(findings.all().size(), 3U);
}

bulletins::Finding make(const std::string& id, bulletins::FindingKind kind = hung) {
    return {.id = id, .kind = kind, .service = "web", .instance = id, .host = "host" + id};
}

TEST(SummarizeFindings, makes_one_of_many_alike) {
    std::vector<bulletins::Finding> many;
    for (int i = 0; i < 9; ++i) {
        many.push_back(make(std::to_string(i)));
        many.back().since_ms = 100 - i;
    }
    many.push_back(make("x", disk_full));

    const auto all = summarize(many);

    ASSERT_EQ(all.size(), 2U);
    EXPECT_EQ(all[0].id, "web: hung");
    EXPECT_EQ(all[0].hosts, 9U);
    EXPECT_EQ(all[0].since_ms, 92);
    EXPECT_EQ(all[0].host, "");
    EXPECT_EQ(all[1].id, "x");
}

TEST_F(FindingsTest, keeps_the_start_that_an_earlier_master_knew) {
    fail_web();
    findings.restore({{.id = "web/web-1@host1", .since_ms = 10, .told = 7},
                      {.id = "over", .told = 7, .ended_ms = 20}});

    ASSERT_EQ(conclude().size(), 1U) << "also while it waits for the witnesses";
    EXPECT_EQ(findings.all()[0].told, 0);
    EXPECT_EQ(conclude(Findings::patience).at(0).since_ms, 10);
}

TEST(IsCutOff, needs_others_that_reach_what_this_host_does_not) {
    const auto report = [](Port port) {
        return std::make_shared<const Report>(
            Report{{{.host = "a", .port = port}, {.host = "b", .port = port}}});
    };
    EXPECT_TRUE(is_cut_off("me", {{"me", report(Port::silent)}, {"x", report(Port::open)}}));
    EXPECT_TRUE(is_cut_off("me", {{"me", report(Port::silent)}, {"x", report(Port::refused)}}));
    EXPECT_FALSE(is_cut_off("me", {{"me", report(Port::silent)}, {"x", report(Port::silent)}}));
    EXPECT_FALSE(is_cut_off("me", {{"me", report(Port::open)}, {"x", report(Port::open)}}));
    EXPECT_FALSE(is_cut_off("me", {{"x", report(Port::open)}}));
}

}  // namespace
}  // namespace agent::diagnosis
