#include "agent/discovery/catalog/guard.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""min;
using Names = std::vector<std::string>;

// One service with an instance on each host.
class GuardTest : public testing::Test {
protected:
    static InstanceView instance(int host, std::uint16_t port = 80) {
        const auto number = std::to_string(host);
        const auto node = support::make_node("host" + number, "10.0.0." + number);
        auto view = support::make_service("web", {{.node = node, .port = port}})->instances[0];
        support::change_record(view, [&](auto& record) { record.service.id = "web-" + number; });
        return view;
    }
    static std::vector<InstanceView> instances(int first, int last) {
        std::vector<InstanceView> all;
        for (int host = first; host <= last; ++host) all.push_back(instance(host));
        return all;
    }
    // The answered instances when these are left.
    Names apply(std::vector<InstanceView> living, std::vector<InstanceView> lost = {}) {
        const auto held = guard.apply("web", living, {}, std::move(lost), now);
        living.insert(living.end(), held.begin(), held.end());
        Names names;
        for (const auto& one : living)
            names.push_back((one.hold() == Hold::none ? "" : "held ") +
                            std::string(one.record.id()));
        return names;
    }
    // The outcome of all connections that are due by then.
    void probe_until(Guard::TimePoint end, bool accepts) {
        for (; now < end; now += 250ms)
            for (const auto& probe : guard.take_due(now)) guard.report(probe, accepts, now);
    }

    Guard guard{config::GuardConfig()};
    Guard::TimePoint now{1000s};
};

TEST_F(GuardTest, lets_an_instance_go_whose_agent_has_stayed_back_without_it) {
    EXPECT_EQ(apply({}, instances(1, 1)), Names{"held web-1"});
    const auto look = [this](bool is_back) {
        guard.take_due(now += 6s, [is_back](const auto&) { return is_back; });
    };
    for (const bool is_back : {true, false, true, true}) look(is_back);
    EXPECT_TRUE(guard.is_holding());
    look(true);
    EXPECT_FALSE(guard.is_holding());
}

TEST_F(GuardTest, lets_the_instances_of_a_single_host_go) {
    EXPECT_EQ(apply(instances(1, 1), instances(2, 2)), Names{"web-1"});
    EXPECT_TRUE(guard.take_due(now).empty());

    now += 60s;
    guard.take_due(now);
    EXPECT_TRUE(guard.is_idle()) << "and forgets them after a minute";
}

TEST_F(GuardTest, holds_a_large_share_after_the_living_instances) {
    EXPECT_EQ(apply(instances(3, 4), instances(1, 2)),
              (Names{"web-3", "web-4", "held web-1", "held web-2"}));
    EXPECT_TRUE(guard.is_holding());
}

TEST_F(GuardTest, lets_a_small_share_of_many_hosts_go) {
    EXPECT_EQ(apply(instances(4, 10), instances(1, 3)).size(), 7U) << "30 % are not more than 30 %";
    now += 1s;
    EXPECT_EQ(apply(instances(5, 10), instances(4, 4)).size(), 7U) << "40 % within a minute";
}

TEST_F(GuardTest, holds_the_last_instance) {
    EXPECT_EQ(apply({}, instances(1, 1)), Names{"held web-1"});
}

TEST_F(GuardTest, holds_the_last_instance_that_is_in_service) {
    auto critical = instance(1);
    support::set_health(critical, Health::critical);

    EXPECT_EQ(apply({critical}, instances(2, 2)), (Names{"web-1", "held web-2"}));
}

TEST_F(GuardTest, never_holds_what_was_out_of_service_or_has_no_port) {
    auto critical = instance(1);
    support::set_health(critical, Health::critical);
    auto drained = instance(2);
    drained.set(Reason::draining);
    auto maintained = instance(3);
    maintained.set(Reason::maintenance);

    EXPECT_EQ(apply({}, {critical, drained, maintained, instance(4, 0)}), Names{});
    EXPECT_TRUE(guard.is_idle());
}

TEST_F(GuardTest, lets_one_go_after_three_failures_in_five_seconds) {
    apply({}, instances(1, 1));
    const auto begin = now;

    probe_until(begin + 3s, false);
    EXPECT_EQ(apply({}), Names{"held web-1"});
    EXPECT_FALSE(guard.has_changed());

    probe_until(begin + 5s - Guard::probe_timeout + 250ms, false);
    EXPECT_EQ(guard.take_changed(), std::set<std::string>{"web"});
    EXPECT_EQ(apply({}), Names{});
    EXPECT_TRUE(guard.is_idle());
}

TEST_F(GuardTest, keeps_one_that_accepts_connections_for_ten_minutes) {
    apply({}, instances(1, 1));
    const auto begin = now;

    probe_until(begin + 10min, true);
    EXPECT_EQ(apply({}), Names{"held web-1"});

    probe_until(begin + 10min + 250ms, true);
    EXPECT_EQ(guard.take_changed(), std::set<std::string>{"web"});
    EXPECT_EQ(apply({}), Names{});
}

TEST_F(GuardTest, brings_back_what_went_before_the_others_if_it_accepts_connections) {
    EXPECT_EQ(apply(instances(2, 3), instances(1, 1)), (Names{"web-2", "web-3"}));
    now += 3s;
    EXPECT_EQ(apply(instances(3, 3), instances(2, 2)), (Names{"web-3", "held web-2"}));

    probe_until(now + 250ms, true);

    EXPECT_EQ(guard.take_changed(), std::set<std::string>{"web"});
    EXPECT_EQ(apply(instances(3, 3)), (Names{"web-3", "held web-1", "held web-2"}));
}

TEST_F(GuardTest, forgets_what_is_registered_again_or_has_a_successor) {
    apply({}, instances(1, 3));
    const auto node = support::make_node("host9", "10.0.0.2");
    const auto successor = support::make_service("new", {{.node = node, .port = 80}});

    EXPECT_EQ(apply({instance(1), successor->instances[0]}),
              (Names{"web-1", "new-1", "held web-3"}));
    EXPECT_EQ(apply({}), Names{"held web-3"}) << "the others are deregistered";
}

TEST_F(GuardTest, probes_each_instance_once_at_a_time) {
    apply({}, instances(1, 1));
    const auto due = guard.take_due(now);
    ASSERT_EQ(due.size(), 1U);
    EXPECT_EQ(due[0].to.host, "10.0.0.1");
    EXPECT_EQ(due[0].to.port, 80);

    now += 10s;
    EXPECT_TRUE(guard.take_due(now).empty());

    guard.report(due[0], false, now);
    EXPECT_EQ(guard.take_due(now).size(), 1U);
}

TEST_F(GuardTest, can_be_switched_off) {
    Guard off({.hold_max = 0ms});

    EXPECT_TRUE(off.apply("web", {}, {}, instances(1, 3), now).empty());
    EXPECT_TRUE(off.is_idle());
}

}  // namespace
}  // namespace agent::catalog
