#include "agent/discovery/catalog/floor.hpp"

#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

// One service with five instances, numbered from 0, and a floor of 60 %.
class FloorTest : public testing::Test {
protected:
    FloorTest() {
        for (const auto* host : {"0", "1", "2", "3", "4"}) {
            const auto node = support::make_node(host, std::string("10.0.0.1") + host);
            all.push_back(support::make_service("web", {{.node = node, .port = 80}})->instances[0]);
        }
    }
    // Returns the numbers of the instances that are in the answers.
    std::string answered() {
        shown = floor.apply("web", all, shown, now);
        std::string hosts;
        for (const auto& one : shown)
            if (is_in(verdict::judge(one, {.worst = Health::passing}))) hosts += one.record.node();
        return hosts;
    }
    void fail_all_but_the_last() {
        answered();
        for (std::size_t i = 0; i < 4; ++i) support::set_health(all[i], Health::critical);
    }

    std::vector<InstanceView> all;
    Instances shown;
    Floor floor{60};
    Guard::TimePoint now;
};

TEST_F(FloorTest, keeps_only_as_many_as_are_lacking) {
    fail_all_but_the_last();
    EXPECT_EQ(answered(), "014");
    support::set_health(all[3], Health::passing);
    EXPECT_EQ(answered(), "034");
    support::set_health(all[2], Health::passing);
    EXPECT_EQ(answered(), "234");
    EXPECT_FALSE(floor.tests().is_holding());
}

TEST_F(FloorTest, outlasts_a_lost_session) {
    fail_all_but_the_last();
    EXPECT_EQ(answered(), "014");
    auto registered = std::exchange(all, {});
    EXPECT_EQ(answered(), "");
    all = std::move(registered);
    for (std::size_t i = 0; i < 4; ++i) all[i].set(Reason::starting);
    EXPECT_EQ(answered(), "014");
}

TEST_F(FloorTest, keeps_none_that_it_has_not_seen_serve) {
    for (auto& one : all) support::set_health(one, Health::critical);
    EXPECT_EQ(answered(), "");
}

TEST_F(FloorTest, keeps_none_that_is_drained_or_loses_its_role) {
    support::change_record(all[0], [](auto& record) { record.service.tags = {"Primary"}; });
    fail_all_but_the_last();
    support::change_record(all[0], [](auto& record) { record.service.tags = {}; });
    support::set_health(all[0], Health::critical);
    all[1].set(Reason::draining);
    EXPECT_EQ(answered(), "24");
}

TEST_F(FloorTest, keeps_none_that_has_lost_its_role_shortly_before_it_failed) {
    answered();
    for (const auto& tags : {std::vector<std::string>{"primary"}, {}}) {
        support::change_record(all[0], [&](auto& record) { record.service.tags = tags; });
        answered();
    }
    fail_all_but_the_last();
    EXPECT_EQ(answered(), "124");
}

TEST_F(FloorTest, does_not_wear_away_when_each_instance_is_drained_for_a_moment) {
    fail_all_but_the_last();
    answered();
    for (std::size_t i = 0; i < 4; ++i) {
        all[i].set(Reason::draining);
        EXPECT_EQ(answered().size(), 3U);
        all[i].set(Reason::draining, false);
        EXPECT_EQ(answered(), "014");
    }
}

TEST_F(FloorTest, replaces_an_instance_that_accepts_no_connections) {
    fail_all_but_the_last();
    EXPECT_EQ(answered(), "014");
    for (int i = 0; i < 10; ++i, now += std::chrono::seconds(1))
        for (const auto& probe : floor.tests().take_due(now))
            floor.tests().report(probe, probe.to.host != "10.0.0.10", now);
    EXPECT_EQ(answered(), "124");
}

TEST_F(FloorTest, lets_a_service_turn_it_off) {
    for (auto& one : all)
        support::change_record(one, [](auto& record) { record.service.meta["dns-floor"] = "0"; });
    fail_all_but_the_last();
    EXPECT_EQ(answered(), "4");
}

}  // namespace
}  // namespace agent::catalog
