#include "http/roster/restarts.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

struct RestartsApi : testing::Test {
    void add(const std::string& id, const std::string& status = "passing") const {
        const auto body = R"({"Name":"web","ID":")" + id + R"(","Check":{"TTL":"1h","Status":")" +
                          status + R"("}})";
        ASSERT_EQ(face.put("/v1/agent/service/register", body).status, 200);
    }
    [[nodiscard]] bool is_granted(const std::string& target) const {
        const auto reply = boost::json::parse(face.put("/v1/roster/restarts/" + target).body);
        return reply.at("Granted").as_bool();
    }

    const AgentFace face;
};

TEST_F(RestartsApi, lets_one_instance_go_at_a_time) {
    for (const auto* id : {"a", "b", "c"}) add(id);

    EXPECT_TRUE(is_granted("a"));
    EXPECT_FALSE(is_granted("b"));
    EXPECT_TRUE(is_granted("a?renew"));
    EXPECT_EQ(face.remove("/v1/roster/restarts/a").status, 200);
    EXPECT_EQ(face.put("/v1/roster/restarts/a?renew").status, 404);
    EXPECT_FALSE(is_granted("b?after=gone@host1"));
    EXPECT_TRUE(is_granted("b"));
    EXPECT_TRUE(is_granted("c?force"));
}

TEST_F(RestartsApi, advises_a_drain_only_if_another_instance_serves) {
    const auto should_drain = [this] {
        return boost::json::parse(face.put("/v1/roster/restarts/a").body).at("Drain").as_bool();
    };
    add("a");
    EXPECT_FALSE(should_drain());
    add("b");
    EXPECT_TRUE(should_drain());
}

TEST_F(RestartsApi, keeps_the_last_serving_instance_but_not_a_broken_one) {
    add("a");
    add("b", "critical");

    EXPECT_FALSE(is_granted("a"));
    EXPECT_TRUE(is_granted("b?after=gone@host1"));
}

TEST_F(RestartsApi, a_restart_that_has_failed_goes_only_if_its_instance_does_not_serve) {
    add("a");
    EXPECT_FALSE(is_granted("a?failed=late"));

    ASSERT_EQ(face.put("/v1/agent/check/fail/service:a").status, 200);
    EXPECT_TRUE(is_granted("a?failed=late"));
}

TEST_F(RestartsApi, holds_up_a_careful_drain_and_waits_for_a_drained_instance) {
    for (const auto* id : {"a", "b"}) add(id);

    EXPECT_TRUE(is_granted("a"));
    EXPECT_EQ(face.put("/v1/roster/drain/b?if_safe").status, 412);
    EXPECT_EQ(face.remove("/v1/roster/restarts/a").status, 200);
    EXPECT_EQ(face.put("/v1/roster/drain/b?if_safe").status, 200);
    EXPECT_FALSE(is_granted("a"));
}

TEST_F(RestartsApi, refuses_bad_input) {
    add("a");

    EXPECT_EQ(face.put("/v1/roster/restarts/nobody").status, 404);
    EXPECT_EQ(face.put("/v1/roster/restarts/a?reason=" + std::string(201, 'x')).status, 400);
}

}  // namespace
}  // namespace http
