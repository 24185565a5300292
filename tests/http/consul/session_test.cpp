#include "http/consul/session.hpp"

#include "tests/http/agent_face.hpp"
#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

std::string create_session(const AgentFace& face,
                           std::string_view body = R"({"TTL":"10s","Checks":[]})") {
    const auto reply = face.put("/v1/session/create", body);
    EXPECT_EQ(reply.status, 200) << reply.body;
    return std::string(boost::json::parse(reply.body).at("ID").as_string());
}

TEST(SessionApi, shows_a_session_as_consul_does) {
    const AgentFace face;

    const auto id = create_session(face, "");

    const auto found = face.json("/v1/session/info/" + id).at(0).as_object();
    EXPECT_EQ(found.at("ID").as_string(), id);
    EXPECT_EQ(found.at("Node").as_string(), "host1");
    EXPECT_EQ(found.at("LockDelay").to_number<std::int64_t>(), 15'000'000'000);
    EXPECT_EQ(found.at("Behavior").as_string(), "release");
    EXPECT_EQ(found.at("TTL").as_string(), "");
    EXPECT_EQ(found.at("NodeChecks"), boost::json::array{"serfHealth"});
    EXPECT_TRUE(found.at("ServiceChecks").is_null());
    EXPECT_EQ(face.json("/v1/session/list"), boost::json::array{found});
    EXPECT_EQ(face.json("/v1/session/node/host1"), boost::json::array{found});
    EXPECT_EQ(face.json("/v1/session/node/host2"), boost::json::array());
    EXPECT_EQ(face.json("/v1/session/info/adf4238a-882b-9ddc-4a9d-5b6758e4159e"),
              boost::json::array());
}

TEST(SessionApi, reads_the_body_as_consul_does) {
    const AgentFace face;
    const auto lock_delay = [&](const std::string& value) {
        const auto id = create_session(face, R"({"NodeChecks":[],"LockDelay":)" + value + "}");
        const auto found = face.json("/v1/session/info/" + id).at(0).as_object();
        EXPECT_EQ(found.at("NodeChecks"), boost::json::array());
        return found.at("LockDelay").to_number<std::int64_t>();
    };

    EXPECT_EQ(lock_delay("5"), 5'000'000'000) << "small numbers are seconds";
    EXPECT_EQ(lock_delay("5000000000"), 5'000'000'000);
    EXPECT_EQ(lock_delay(R"("1ms")"), 1'000'000);
    EXPECT_EQ(lock_delay(R"("10m")"), 60'000'000'000) << "the maximum";
}

TEST(SessionApi, refuses_with_the_texts_of_consul) {
    const AgentFace face;
    const std::string unknown = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";
    const std::string malformed = "failed session lookup: index error: UUID must be 36 characters";
    struct Case {
        std::string path;
        std::string body;
        int status;
        std::string text;
    };
    for (const auto& [path, body, status, text] :
         std::vector<Case>{{"create",
                            R"({"TTL":"500ms"})",
                            500,
                            "Invalid Session TTL '500000000', must be between [10s=24h0m0s]"},
                           {"create", R"({"Behavior":"x"})", 500, "Invalid Behavior setting 'x'"},
                           {"create", R"({"Node":"x"})", 500, "Missing node registration"},
                           {"create", R"({"Checks":["x"]})", 500, "Missing check 'x' registration"},
                           {"renew/" + unknown, "", 404, "Session id '" + unknown + "' not found"},
                           {"renew/x", "", 500, malformed},
                           {"destroy/x", "", 500, malformed},
                           {"destroy/", "", 400, "Missing session"},
                           {"destroy/" + unknown, "", 200, "true"}}) {
        const auto reply = face.put("/v1/session/" + path, body);
        EXPECT_EQ(reply.status, status) << path;
        EXPECT_EQ(reply.body, text) << path;
    }
    EXPECT_EQ(face.put("/v1/session/create", "{").status, 400);
    EXPECT_EQ(face.get("/v1/session/info/x").body, malformed);
}

// Until then, the session's owner is unknown.
TEST(SessionApi, lets_nobody_end_a_session_before_the_sessions_are_known) {
    const Face face;

    const auto reply = face.put("/v1/session/destroy/adf4238a-882b-9ddc-4a9d-5b6758e4159e");

    EXPECT_EQ(reply.status, 500);
    EXPECT_EQ(reply.body, "No cluster leader");
    EXPECT_EQ(reply.find("x-roster-explanation"), "this agent has not read the sessions yet");
}

TEST(SessionApi, locks_a_key_until_the_session_is_destroyed) {
    const AgentFace face;
    const auto mine = create_session(face);
    const auto other = create_session(face, R"({"LockDelay":0,"Checks":[]})");

    EXPECT_EQ(face.put("/v1/kv/leader?acquire=" + mine + "&flags=7", "me").body, "true");
    EXPECT_EQ(face.put("/v1/kv/leader?acquire=" + other, "you").body, "false");
    EXPECT_EQ(face.put("/v1/kv/leader?release=" + other, "you").body, "false");
    EXPECT_EQ(face.put("/v1/kv/leader", "anybody may write").body, "true");
    const auto entry = face.json("/v1/kv/leader").at(0).as_object();
    EXPECT_EQ(entry.at("Session").as_string(), mine);
    EXPECT_EQ(entry.at("LockIndex").to_number<int>(), 1);

    EXPECT_EQ(face.put("/v1/kv/leader?release=" + mine, "free").body, "true");
    EXPECT_EQ(face.get("/v1/kv/leader?raw").body, "free");
    EXPECT_EQ(face.put("/v1/kv/leader?acquire=" + other, "you").body, "true") << "no delay";
    EXPECT_EQ(face.put("/v1/session/renew/" + other).status, 200);
    EXPECT_EQ(face.put("/v1/session/destroy/" + other).body, "true");
    EXPECT_FALSE(face.json("/v1/kv/leader").at(0).as_object().contains("Session"));
    EXPECT_EQ(face.put("/v1/kv/leader?acquire=" + mine, "me").body, "true");
    face.put("/v1/session/destroy/" + mine);
    EXPECT_EQ(face.put("/v1/kv/leader?acquire=" + create_session(face), "x").body, "false")
        << "lock-delay";
}

TEST(SessionApi, refuses_to_lock_without_a_valid_session) {
    const AgentFace face;
    const std::string unknown = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";

    const auto reply = face.put("/v1/kv/k?acquire=" + unknown, "x");
    EXPECT_EQ(reply.status, 500);
    EXPECT_EQ(reply.body, "invalid session \"" + unknown + "\"");
    EXPECT_EQ(face.put("/v1/kv/k?acquire=", "x").body, "missing session");
    EXPECT_EQ(face.put("/v1/kv/k?acquire=x&release=y", "x").status, 400);
    EXPECT_EQ(face.get("/v1/kv/k").status, 404);
}

TEST(SessionApi, wakes_who_waits_for_the_sessions) {
    const AgentFace face;
    const auto first = face.get("/v1/session/list");
    auto waiting = face.client();
    waiting.ask("GET", "/v1/session/list?wait=60s&index=" + std::to_string(first.index()));
    ASSERT_TRUE(face.parked(1));

    const auto id = create_session(face);

    const auto reply = waiting.receive();
    EXPECT_NE(reply.body.find(id), std::string::npos);
    EXPECT_GT(reply.index(), first.index());
}

}  // namespace
}  // namespace http
