#include "agent/discovery/nss/name_link_table.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace agent::nss {
namespace {

using std::chrono_literals::operator""s;
using support::Instance;

const auto link_host = support::make_node("host1", "10.0.0.1");

// Instances at 10.0.0.1 and on, with these weights.
std::vector<Instance> weighing(const std::vector<std::uint16_t>& weights) {
    std::vector<Instance> instances;
    for (const auto weight : weights) {
        const auto number = instances.size() + 1;
        instances.push_back(
            {.node = link_host,
             .address = "10.0." + std::to_string(number / 250) + "." + std::to_string(number % 250),
             .weights = {.passing = weight, .warning = 1}});
    }
    return instances;
}

std::map<std::string, int> count_addresses(const NameLink& link) {
    std::istringstream words(link.target);
    std::string word;
    words >> word;
    std::map<std::string, int> counts;
    while (words >> word) ++counts[word];
    return counts;
}

class NameLinkTableTest : public testing::Test {
protected:
    std::optional<NameLink> put(const std::vector<Instance>& instances,
                                const std::string& name = "web") {
        return table_.put(name, support::make_service(name, instances), 100s);
    }

    NameLinkTable table_{{.question = {.minds_meta = true, .zone = "a"},
                          .domain = "Roster.Internal.",
                          .links_max = 3}};
};

TEST_F(NameLinkTableTest, a_virtual_name_has_a_link_for_as_long_as_it_has_an_address) {
    const std::string name = "web.virtual.roster.internal";

    EXPECT_EQ(table_.put_virtual("web", 0xC612'0001, 100s), (NameLink{name, "700 198.18.0.1"}));
    EXPECT_EQ(table_.renew(500s), (NameLink{name, "1100 198.18.0.1"}));
    EXPECT_EQ(table_.put_virtual("web", std::nullopt, 500s), (NameLink{name, ""}));
    EXPECT_EQ(table_.links(), 0U);
}

TEST_F(NameLinkTableTest, a_link_has_each_address_as_often_as_its_weight_asks_for) {
    const auto link = put(weighing({50, 0, 100}));

    EXPECT_EQ(link, (NameLink{"web.service.roster.internal", "700 10.0.0.1 10.0.0.3 10.0.0.3"}));
}

TEST_F(NameLinkTableTest, a_link_agrees_with_dns_about_lan_addresses_and_loops) {
    const Instance both{.node = link_host, .tagged_addresses = {{"lan_ipv6", {"fd00::1"}}}};

    EXPECT_EQ(put({both})->target, "700 10.0.0.1 fd00::1");
    EXPECT_EQ(put({both, {link_host, "web.service.roster.internal"}})->target, "") << "left to DNS";
}

TEST_F(NameLinkTableTest, instances_without_any_weight_are_alike) {
    EXPECT_EQ(put(weighing({0, 0}))->target, "700 10.0.0.1 10.0.0.2");
}

TEST_F(NameLinkTableTest, it_has_the_instances_that_dns_answers_with) {
    const auto link =
        put({{.node = link_host, .address = "10.0.0.1", .zone = "b"},
             {.node = link_host, .address = "10.0.0.2", .zone = "a"},
             {.node = link_host, .address = "10.0.0.3", .draining = true, .zone = "a"},
             {.node = link_host, .address = "::ffff:10.0.0.4", .zone = "a"},
             {.node = link_host, .address = "db.example", .zone = "a"},
             {.node = link_host, .address = "FD00::1", .zone = "a"}});

    EXPECT_EQ(link->target, "700 10.0.0.2 10.0.0.4 fd00::1");
}

TEST_F(NameLinkTableTest, names_that_differ_in_case_are_one) {
    put(weighing({1}), "Web");
    const auto both = put({{.node = link_host, .address = "10.0.0.9"}}, "web");
    const auto rest = table_.put("Web", nullptr, 100s);

    EXPECT_EQ(both->target, "700 10.0.0.1 10.0.0.9");
    EXPECT_EQ(rest, (NameLink{"web.service.roster.internal", "700 10.0.0.9"}));
}

TEST_F(NameLinkTableTest, a_link_changes_only_with_the_answer) {
    put(weighing({1, 1}));

    EXPECT_FALSE(put(weighing({1, 1})));
    EXPECT_FALSE(put(weighing({5, 5}))) << "the same shares";
    EXPECT_TRUE(put(weighing({1, 2})));
}

TEST_F(NameLinkTableTest, what_a_link_cannot_say_has_none) {
    const std::vector<Instance> hostname{{.node = link_host, .address = "db.example"}};
    put(weighing({1}));

    EXPECT_EQ(put(hostname), (NameLink{"web.service.roster.internal", ""}));
    EXPECT_FALSE(put(hostname)) << "it is gone already";
    EXPECT_FALSE(put({}));
    for (const auto* name : {"a.b", "a/b", "a b", "", "..", "caf\xC3\xA9"})
        EXPECT_FALSE(put(weighing({1}), name)) << name;
    EXPECT_EQ(table_.links(), 0U);
}

TEST_F(NameLinkTableTest, a_service_that_is_gone_loses_its_link) {
    put(weighing({1}));

    EXPECT_EQ(table_.put("web", nullptr, 100s), (NameLink{"web.service.roster.internal", ""}));
    EXPECT_FALSE(table_.put("web", nullptr, 100s));
    EXPECT_FALSE(table_.next_renewal());
}

TEST_F(NameLinkTableTest, services_above_the_limit_are_left_to_dns) {
    for (const auto* name : {"a", "b", "c"}) EXPECT_TRUE(put(weighing({1}), name));

    EXPECT_FALSE(put(weighing({1}), "d"));
    EXPECT_EQ(table_.left_out(), 1U);
    EXPECT_TRUE(put(weighing({1, 1}), "a")) << "those that have a link keep it";

    table_.put("a", nullptr, 100s);
    EXPECT_TRUE(put(weighing({1}), "d"));
    EXPECT_EQ(table_.left_out(), 0U);
}

TEST_F(NameLinkTableTest, links_are_renewed_in_time_and_not_together) {
    for (const auto* name : {"a", "b", "c"}) put(weighing({1}), name);
    std::map<std::string, std::chrono::seconds> renewals;

    for (auto now = 100s; now <= 400s; ++now) {
        while (const auto link = table_.renew(now)) {
            EXPECT_EQ(link->target, std::to_string(now.count() + 600) + " 10.0.0.1");
            renewals.emplace(link->name, now);
        }
    }

    ASSERT_EQ(renewals.size(), 3U);
    std::set<std::chrono::seconds> times;
    for (const auto& [name, when] : renewals) times.insert(when);
    EXPECT_GT(times.size(), 1U);
    EXPECT_GE(*times.begin(), 250s);
}

TEST_F(NameLinkTableTest, a_link_that_could_not_be_written_is_due_again_soon) {
    const auto link = put(weighing({1}));

    table_.failed(link->name, 100s);

    EXPECT_EQ(table_.next_renewal(), 160s);
    EXPECT_EQ(table_.renew(160s)->target, "760 10.0.0.1");
}

// 40 addresses do not fit, nor do these weights. Each draw rounds them up or down.
TEST_F(NameLinkTableTest, shares_that_do_not_fit_are_right_on_average) {
    std::vector<std::uint16_t> weights(40, 10);
    weights[0] = 100;
    weights[1] = 1;
    auto link = put(weighing(weights));
    std::map<std::string, int> counts;
    int places = 0;

    constexpr int draws = 5'000;
    for (int i = 0; i < draws; ++i) {
        EXPECT_LE(link->target.size(), 511U);
        for (const auto& [address, count] : count_addresses(*link)) {
            counts[address] += count;
            places += count;
        }
        link = table_.renew(*table_.next_renewal());
    }

    const auto share = [&](const std::string& address) { return 1.0 * counts[address] / places; };
    EXPECT_NEAR(share("10.0.0.1"), 100.0 / 481, 0.01);
    EXPECT_NEAR(share("10.0.0.2"), 1.0 / 481, 0.001);
    EXPECT_NEAR(share("10.0.0.40"), 10.0 / 481, 0.004);
}

}  // namespace
}  // namespace agent::nss
