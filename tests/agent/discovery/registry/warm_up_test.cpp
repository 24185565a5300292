#include "agent/discovery/registry/warm_up.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent::registry {
namespace {

class WarmUpSteps : public testing::Test {
protected:
    WarmUpSteps() { instance.service.warm_up = std::chrono::seconds(60); }

    // Returns the percentage at this second of the boot; 0: it is warm, or has not begun.
    int percent_at(int second, const std::string& boot = "first") {
        const host::BootStamp now{boot, host::BootTime(std::chrono::seconds(second))};
        const auto reviewed = review_warm_up(warm_at, instance, node, sees_port, now);
        warm_at = reviewed.warm_at;
        return reviewed.step.value_or(WarmUpStep()).percent;
    }
    void fail_at(int second, const std::string& check_id) {
        instance.checks.emplace_back().definition.id = check_id;
        instance.checks.back().definition.kind =
            check_id == "ttl" ? CheckKind::ttl : CheckKind::http;
        instance.checks.back().status.health = Health::critical;
        percent_at(second);
        instance.checks.clear();
    }

    InstanceRecord instance;
    NodeRecord node;
    bool sees_port = true;
    std::string warm_at;
};

TEST_F(WarmUpSteps, begin_when_the_instance_can_get_clients) {
    node.drain.emplace();
    EXPECT_EQ(percent_at(0), 0);
    node.drain.reset();

    for (const auto& [second, percent] :
         {std::pair(100, 10), {114, 10}, {115, 25}, {130, 50}, {159, 75}, {160, 0}})
        EXPECT_EQ(percent_at(second), percent) << second;
}

TEST_F(WarmUpSteps, begin_again_after_a_boot) {
    percent_at(0);

    EXPECT_EQ(percent_at(70), 0);
    EXPECT_EQ(percent_at(70, "second"), 10);
}

TEST_F(WarmUpSteps, take_a_failed_check_for_a_restart_only_if_the_port_is_not_watched) {
    percent_at(0);
    fail_at(100, "http");
    EXPECT_EQ(percent_at(101), 0);

    sees_port = false;
    fail_at(102, "_service_files:web");
    fail_at(102, "ttl");
    EXPECT_EQ(percent_at(103), 0);
    fail_at(104, "http");
    EXPECT_EQ(percent_at(105), 10);
}

}  // namespace
}  // namespace agent::registry
