#include "agent/discovery/verdict/weights.hpp"

#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <string>
#include <vector>

namespace agent::verdict {
namespace {

using Percents = std::vector<long>;

const auto weighed_host = support::make_node("host1", "10.0.0.1");

support::Instance
tagged(const std::string& tag, Health health = Health::passing, const std::string& zone = {}) {
    return {.node = weighed_host, .tags = {tag}, .health = health, .zone = zone};
}

catalog::ServiceView split_service(const std::vector<std::string>& shares,
                                   const std::vector<support::Instance>& instances) {
    auto service = *support::make_service("web", instances);
    const catalog::Split split{catalog::parse_shares(shares).value.value()};
    service.instances = put_into_groups(&split, service.instances, {});
    return service;
}

void warm_to(std::uint16_t percent, catalog::InstanceView& instance) {
    auto record = instance.record.unpack();
    record.warm_up_percent = percent;
    instance.replace(record);
}

// Returns the percentage that each instance gets by the weights of the answer's first priority.
Percents real_percents(const catalog::ServiceView& service, const Question& question = {}) {
    const auto choices = select(service, question);
    double total = 0;
    for (const auto& choice : choices) total += is_first(choice.rule) ? choice.weight : 0;
    Percents percents;
    for (const auto& choice : choices) {
        const auto percent = is_first(choice.rule) ? 100 * choice.weight / total : 0;
        EXPECT_NEAR(choice.share.value_or(percent), percent, 0.1);
        percents.push_back(std::lround(percent));
    }
    return percents;
}

TEST(SplitWeights, give_a_group_its_share_however_many_instances_it_has) {
    const auto old = tagged("old");
    const auto canary = tagged("canary");

    EXPECT_EQ(real_percents(split_service({"canary=10"}, {old, old, old, canary})),
              (Percents{30, 30, 30, 10}));
    EXPECT_EQ(real_percents(split_service({"canary=10"}, {old, canary, canary})),
              (Percents{90, 5, 5}));
}

TEST(SplitWeights, pass_the_share_of_a_failed_group_on_in_proportion) {
    const auto failed = tagged("a", Health::critical);
    const std::vector<std::string> shares{"a=50", "b=40", "c=10"};

    EXPECT_EQ(real_percents(split_service(shares, {failed, tagged("b"), tagged("c"), tagged("d")})),
              (Percents{0, 80, 20, 0}));
    EXPECT_EQ(real_percents(split_service(shares, {failed, tagged("d"), tagged("d")})),
              (Percents{0, 50, 50}));
}

TEST(SplitWeights, do_not_count_an_instance_without_weight_as_healthy) {
    auto warning = tagged("green", Health::warning);
    warning.weights = {1, 0};

    EXPECT_EQ(real_percents(split_service({"green=100"}, {tagged("blue"), warning})),
              (Percents{100, 0}));
}

TEST(SplitWeights, give_what_the_floor_keeps_no_more_than_it_would_get_without_the_split) {
    const auto with_floor = [](const std::string& share) {
        const auto failed = tagged("new", Health::critical);
        auto service =
            split_service({share}, {tagged("old"), tagged("old"), tagged("old"), failed});
        support::edit(service)->back().set(catalog::Reason::kept);
        return real_percents(service);
    };

    EXPECT_EQ(with_floor("new=100"), (Percents{25, 25, 25, 25}));
    EXPECT_EQ(with_floor("new=10"), (Percents{30, 30, 30, 10}));
}

TEST(SplitWeights, hold_before_the_zone_is_preferred) {
    const auto in_zone = [](const auto& tag, const auto& zone) {
        return tagged(tag, Health::passing, zone);
    };
    const auto service = split_service(
        {"canary=10"}, {in_zone("old", "a"), in_zone("old", "b"), in_zone("canary", "b")});

    EXPECT_EQ(real_percents(service, {.zone = "a"}), (Percents{90, 0, 10}));
    EXPECT_EQ(real_percents(service, {.zone = "b"}), (Percents{0, 90, 10}));
    EXPECT_EQ(real_percents(service, {.zone = "c"}), (Percents{45, 45, 10}));
}

TEST(SplitWeights, bring_no_stand_by_in) {
    auto stand_by = tagged("green");
    stand_by.meta = {{"dns-priority", "2"}};
    const auto service = split_service({"green=100"}, {tagged("blue"), stand_by});

    EXPECT_EQ(real_percents(service, {.minds_meta = true}), (Percents{100, 0}));
    EXPECT_TRUE(select(service, {.minds_meta = true}).front().is_last_resort);
}

TEST(SplitWeights, give_a_group_with_no_share_no_clients_of_a_silent_host) {
    auto service = split_service({"canary=0"}, {tagged("old"), tagged("canary")});
    support::edit(service)->front().set(catalog::Reason::silent);

    EXPECT_EQ(real_percents(service), (Percents{100, 0}));
}

TEST(SplitWeights, keep_the_lightest_instance_in_the_range_of_an_output) {
    std::vector instances(9, tagged("canary"));
    instances.front() = tagged("old");

    const auto service = split_service({"canary=1"}, instances);
    const auto choices = select(service, {.weight_max = 256});

    EXPECT_EQ(choices.front().weight, 256);
    EXPECT_EQ(choices.back().weight, 1);
}

TEST(WarmUpWeights, never_give_a_canary_more_than_its_share) {
    const auto with_cold = [](std::size_t place, std::size_t old_count) {
        std::vector instances(old_count, tagged("old"));
        instances.push_back(tagged("canary"));
        auto service = split_service({"canary=20"}, instances);
        warm_to(25, support::edit(service)->at(place));
        return real_percents(service);
    };

    EXPECT_EQ(with_cold(0, 2), (Percents{16, 64, 20}));
    EXPECT_EQ(with_cold(0, 1), (Percents{80, 20}));
    EXPECT_EQ(with_cold(1, 1), (Percents{94, 6}));
}

}  // namespace
}  // namespace agent::verdict
