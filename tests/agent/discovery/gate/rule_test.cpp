#include "agent/discovery/gate/rule.hpp"

#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

// The instance web-N is on the N-th of the given hosts. Host "a" asks for web-1.
class GateRule : public testing::Test {
protected:
    void place(const std::string& hosts) {
        instances.clear();
        for (const char host : hosts) instances.push_back({support::make_node({host}, "")});
    }
    Permit& hold(const std::string& host, const std::string& id, std::uint32_t batch = 1) {
        const auto one = std::make_shared<HostPermits>(HostPermits{
            host,
            {{.holder = "other", .instances = {{"web", id}}, .batch = batch, .until_ms = 2000}}});
        held.push_back(one);
        return one->permits.front();
    }
    // A check decides about the tag "primary" of each instance.
    [[nodiscard]] std::shared_ptr<const catalog::ServiceView>
    make_service(const std::string& name) const {
        auto view = *support::make_service(name, instances);
        for (auto& instance : support::edit(view))
            support::change_record(instance, [](auto& record) {
                record.checks.emplace_back().definition.tag = "primary";
            });
        return std::make_shared<const catalog::ServiceView>(std::move(view));
    }
    [[nodiscard]] Verdict verdict() const {
        return judge("a",
                     wanted,
                     {held,
                      [this](const auto& name) { return make_service(name); },
                      [this](const auto&) { return expected; },
                      1000,
                      settling,
                      unreached,
                      support::now_at(1000).steady});
    }
    [[nodiscard]] bool may_go() const { return verdict().may_go(); }

    std::vector<support::Instance> instances;
    AllPermits held;
    Permit wanted{.holder = "me", .instances = {{"web", "web-1"}}};
    std::size_t expected = 0;
    std::chrono::milliseconds settling{};
    UnreachedByClient unreached;
};

TEST_F(GateRule, the_last_of_several_stays_and_the_only_one_goes) {
    place("a");
    EXPECT_EQ(verdict(), Verdict());

    place("abcde");
    instances[1].health = Health::critical;
    instances[2].draining = true;
    instances[3].hold = catalog::Hold::many;
    EXPECT_TRUE(may_go());
    instances[4].maintenance = true;
    EXPECT_FALSE(may_go());
}

TEST_F(GateRule, the_last_instance_with_a_role_is_not_drained) {
    place("abc");
    instances[0].tags = {"blue", "primary"};
    wanted.work = Work::drain;
    EXPECT_FALSE(may_go());

    instances[1].tags = {"primary"};
    EXPECT_EQ(verdict(), Verdict());

    hold("b", "web-2", 5);
    EXPECT_FALSE(may_go());
    wanted.work = Work::job;
    EXPECT_EQ(verdict(), Verdict());
}

TEST_F(GateRule, another_warning_does_not_hide_the_loss_of_a_role) {
    place("aa");
    wanted.instances.push_back({"web", "web-2"});
    wanted.work = Work::drain;
    wanted.is_whole_host = true;
    const auto warning = verdict();
    ASSERT_TRUE(warning.may_go());

    instances[0].tags = {"primary"};

    EXPECT_FALSE(may_go());
    EXPECT_EQ(verdict().why,
              "web would have no serving instance with the tag primary, and " + warning.why);
}

TEST_F(GateRule, half_of_the_expected_number_stays) {
    place("abc");
    for (expected = 0; expected <= 6; ++expected) EXPECT_EQ(may_go(), expected <= 4) << expected;

    place("a");
    for (expected = 0; expected <= 2; ++expected) EXPECT_EQ(may_go(), expected <= 1) << expected;
}

TEST_F(GateRule, an_instance_that_does_not_serve_always_goes) {
    place("ab");
    hold("b", "web-2");
    expected = 9;
    wanted.instances[0].served = false;

    EXPECT_EQ(verdict(), Verdict());
}

TEST_F(GateRule, an_instance_under_a_permit_does_not_stay_until_the_deadline) {
    place("ab");
    auto& other = hold("b", "web-2", 5);
    EXPECT_FALSE(may_go());

    place("a");
    EXPECT_FALSE(may_go()) << "it is deregistered while it restarts";

    other.until_ms = 1000;
    EXPECT_TRUE(may_go());
}

TEST_F(GateRule, all_holders_share_the_largest_batch) {
    place("abcde");
    auto& other = hold("b", "web-2");
    EXPECT_FALSE(may_go());
    other.batch = 2;
    EXPECT_TRUE(may_go());
    hold("c", "web-3");
    EXPECT_FALSE(may_go());
    wanted.batch = 3;
    EXPECT_TRUE(may_go());
}

TEST_F(GateRule, a_job_without_a_batch_counts_only_by_what_it_takes_out) {
    place("ab");
    auto& backup = hold("b", "web-2", 0);
    backup.is_whole_host = true;
    EXPECT_TRUE(may_go());

    backup.reboots = true;
    EXPECT_FALSE(may_go());

    backup.reboots = false;
    place("a");
    EXPECT_FALSE(may_go()) << "it is deregistered while it restarts";
}

TEST_F(GateRule, work_on_a_broken_instance_fills_no_batch) {
    place("abc");
    hold("b", "web-2").instances[0].served = false;
    instances[1].health = Health::critical;
    EXPECT_TRUE(may_go());

    instances[1].health = Health::passing;
    EXPECT_FALSE(may_go()) << "the work may take it out again";
}

TEST_F(GateRule, a_holder_is_not_in_its_own_way) {
    place("ab");
    auto& earlier = hold("a", "web-1");
    EXPECT_FALSE(may_go());
    earlier.holder = "me";
    EXPECT_TRUE(may_go());
}

TEST_F(GateRule, a_host_with_all_instances_is_only_warned) {
    place("aa");
    wanted.instances.push_back({"web", "web-2"});
    EXPECT_FALSE(may_go());

    wanted.is_whole_host = true;
    EXPECT_TRUE(may_go());
    EXPECT_EQ(verdict().service, "web");
}

TEST_F(GateRule, the_last_instance_that_a_host_can_reach_stays) {
    place("abc");
    unreached = {{"x", {{"b", "web"}}}, {"y", {{"c", "web"}, {"b", "db"}}}};
    EXPECT_EQ(verdict(), Verdict()) << "each host has one left";
    expected = 3;
    EXPECT_FALSE(may_go());

    expected = 0;
    unreached["x"].push_back({"c", ""});
    EXPECT_FALSE(may_go());
}

TEST_F(GateRule, a_host_that_cannot_reach_the_instance_does_not_hold_it_up) {
    place("ab");
    unreached = {{"x", {{"a", "web"}}}, {"cut off", {{"a", ""}, {"b", ""}}}};
    EXPECT_EQ(verdict(), Verdict());

    place("aa");
    EXPECT_TRUE(may_go());
    EXPECT_EQ(verdict().service, "web") << "a warning: the report may mean the other instance";
}

TEST_F(GateRule, a_single_host_holds_up_only_drains_after_an_hour) {
    place("ab");
    const auto long_ago = 1000 - std::chrono::milliseconds(lone_client_blocks).count();
    unreached = {{"x", {{"b", "web", long_ago}}}};
    EXPECT_TRUE(may_go());
    EXPECT_NE(verdict().why, "");

    wanted.work = Work::drain;
    EXPECT_FALSE(may_go());
    wanted.work = Work::job;
    unreached["y"] = unreached["x"];
    EXPECT_FALSE(may_go());
}

TEST_F(GateRule, a_reboot_does_not_wait_for_the_clients_of_its_own_host) {
    place("ab");
    unreached = {{"a", {{"b", "web"}}}};
    EXPECT_FALSE(may_go());

    wanted.reboots = true;
    EXPECT_TRUE(may_go());
}

TEST_F(GateRule, an_instance_stays_once_balancers_have_it) {
    place("ab");
    settling = std::chrono::milliseconds(1001);
    EXPECT_FALSE(may_go());
    settling = std::chrono::milliseconds(1000);
    EXPECT_TRUE(may_go());
}

}  // namespace
}  // namespace agent::gate
