#include "agent/discovery/verdict/selection.hpp"

#include "agent/base/config/file.hpp"
#include "agent/base/config/settings/dns.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace agent::verdict {
namespace {

using catalog::Hold;
using support::Instance;

const auto selection_host = support::make_node("host1", "10.0.0.1");

// "rule" of each instance, in order.
std::vector<std::string> rules(const std::vector<Instance>& instances, const Question& question) {
    const auto service = support::make_service("web", instances);
    std::vector<std::string> out;
    for (const auto& choice : select(*service, question)) out.emplace_back(format(choice.rule));
    return out;
}

using Rules = std::vector<std::string>;

TEST(Select, names_the_rule_that_keeps_each_instance_out) {
    const std::vector<Instance> all{{.node = selection_host},
                                    {.node = selection_host, .health = Health::warning},
                                    {.node = selection_host, .health = Health::critical},
                                    {.node = selection_host, .maintenance = true},
                                    {.node = selection_host, .draining = true}};

    EXPECT_EQ(rules(all, {}), (Rules{"chosen", "chosen", "critical", "maintenance", "draining"}));
    EXPECT_EQ(rules(all, {.worst = Health::passing}),
              (Rules{"chosen", "warning", "critical", "maintenance", "draining"}));
    EXPECT_EQ(rules(all, {.worst = Health::critical}), Rules(5, "chosen"));
}

TEST(Select, answers_with_what_the_guard_holds) {
    const std::vector<Instance> all{
        {.node = selection_host},
        {.node = selection_host, .hold = Hold::many},
        {.node = selection_host, .hold = Hold::many, .meta = {{"dns-priority", "2"}}}};

    EXPECT_EQ(rules(all, {.minds_meta = true}), (Rules{"chosen", "held", "stand-by"}));
    EXPECT_TRUE(is_first(Rule::held)) << "in A and AAAA answers, too";
}

TEST(Select, takes_an_instance_that_is_kept_out_for_flapping_back_if_it_is_the_last) {
    const auto rule_beside = [](Health other, Health own, const Question& question) {
        auto service = *support::make_service(
            "web",
            {{.node = selection_host, .tags = {"primary"}, .health = Health::critical},
             {.node = selection_host, .health = other}});
        support::change_record(support::edit(service)->front(), [own](InstanceRecord& record) {
            record.checks.resize(2);
            record.checks[0].status.health = own;
            record.checks[1].definition.id = std::string(flap_check_prefix) + "web-1";
            record.checks[1].definition.service_id = "web-1";
            record.checks[1].status.health = Health::critical;
        });
        support::edit(service)->front().attach(selection_host);
        return select(service, question).front().rule;
    };

    EXPECT_EQ(rule_beside(Health::passing, Health::passing, {}), Rule::critical);
    EXPECT_EQ(rule_beside(Health::critical, Health::passing, {}), Rule::chosen);
    EXPECT_EQ(rule_beside(Health::critical, Health::critical, {}), Rule::critical);
    EXPECT_EQ(rule_beside(Health::passing, Health::passing, {.tags = {"primary"}}), Rule::chosen);
}

TEST(Select, leaves_a_silent_instance_out_only_for_one_that_can_take_its_place) {
    const auto rules_beside = [](const Instance& other) {
        auto service =
            *support::make_service("web", {{.node = selection_host, .zone = "a"}, other});
        support::edit(service)->front().set(catalog::Reason::silent);
        const auto choices = select(service, {.minds_meta = true, .zone = "a"});
        return Rules{std::string(format(choices[0].rule)), std::string(format(choices[1].rule))};
    };

    EXPECT_EQ(rules_beside({.node = selection_host, .zone = "a"}), (Rules{"silent", "chosen"}));
    EXPECT_EQ(rules_beside({.node = selection_host, .zone = "b"}), (Rules{"silent", "chosen"}));
    EXPECT_EQ(rules_beside({.node = selection_host, .meta = {{"dns-priority", "2"}}}),
              (Rules{"chosen", "stand-by"}));
    EXPECT_EQ(rules_beside({.node = selection_host, .draining = true}),
              (Rules{"chosen", "draining"}));
    EXPECT_EQ(rules_beside({.node = selection_host, .health = Health::warning, .weights = {1, 0}}),
              (Rules{"chosen", "other zone"}));
    EXPECT_EQ(rules_beside({.node = selection_host,
                            .health = Health::critical,
                            .meta = {{"dns-none-healthy", "all"}}}),
              (Rules{"chosen", "critical"}));
}

TEST(Select, wants_every_tag_of_the_question) {
    const std::vector<Instance> all{{.node = selection_host, .tags = {"a", "b"}},
                                    {.node = selection_host, .tags = {"a"}}};

    EXPECT_EQ(rules(all, {.tags = {"a"}}), (Rules{"chosen", "chosen"}));
    EXPECT_EQ(rules(all, {.tags = {"b", "a"}}), (Rules{"chosen", "other tag"}));
}

TEST(Select, ignores_the_case_of_tags) {
    EXPECT_EQ(rules({{.node = selection_host, .tags = {"Master"}}}, {.tags = {"master"}}),
              Rules{"chosen"});
}

TEST(Select, minds_priorities_and_zones_only_if_it_is_asked_to) {
    const std::vector<Instance> all{
        {.node = selection_host, .zone = "b"},
        {.node = selection_host, .zone = "a"},
        {.node = selection_host, .meta = {{"dns-priority", "2"}}, .zone = "a"}};

    EXPECT_EQ(rules(all, {}), Rules(3, "chosen"));
    EXPECT_EQ(rules(all, {.minds_meta = true}), (Rules{"chosen", "chosen", "stand-by"}));
    EXPECT_EQ(rules(all, {.minds_meta = true, .zone = "a"}),
              (Rules{"other zone", "chosen", "stand-by"}));
}

TEST(Select, never_opens_to_what_is_draining) {
    const std::map<std::string, std::string> open{{"dns-none-healthy", "all"}};
    const std::vector<Instance> all{
        {.node = selection_host, .health = Health::critical, .meta = open},
        {.node = selection_host, .health = Health::critical, .draining = true}};

    EXPECT_EQ(rules(all, {.minds_meta = true}), (Rules{"chosen", "draining"}));
}

TEST(DnsQuestion, is_what_the_configuration_says) {
    config::DnsConfig config;
    config.only_passing = true;
    config.prefer_zone = false;

    const auto question = dns_question(config, "a");

    EXPECT_EQ(question.worst, Health::passing);
    EXPECT_EQ(question.zone, "");
    EXPECT_TRUE(question.minds_meta);
}

}  // namespace
}  // namespace agent::verdict
