#include "modules/fleet/routes/coordination.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http::fleet {
namespace {

TEST(CoordinationApi, hands_out_ids) {
    const AgentFace face;

    EXPECT_EQ(face.put("/v1/roster/ids/job").body, R"({"First":1,"Count":1})");
    EXPECT_EQ(face.put("/v1/roster/ids/job?count=1000000").body, R"({"First":2,"Count":1000000})");
    EXPECT_EQ(face.put("/v1/roster/ids/job").body, R"({"First":1000002,"Count":1})");
    EXPECT_EQ(face.put("/v1/roster/ids/job?count=0").status, 400);
    EXPECT_EQ(face.put("/v1/roster/ids/a%2Fb").status, 400);
}

TEST(CoordinationApi, takes_an_entry_that_looks_like_json_with_a_repeated_field) {
    const AgentFace face;
    const std::string entry = R"({"a": 1, "a": 2})";

    EXPECT_EQ(face.put("/v1/roster/queue/mail", entry).status, 200);

    EXPECT_EQ(face.remove("/v1/roster/queue/mail").body, entry);
}

TEST(CoordinationApi, passes_entries_on) {
    const AgentFace face;

    EXPECT_EQ(face.put("/v1/roster/queue/mail", "a").body, R"({"Ahead":0})");
    EXPECT_EQ(face.put("/v1/roster/queue/mail", "b").body, R"({"Ahead":1})");
    EXPECT_EQ(face.json("/v1/roster/queue/mail").as_array().size(), 2U);
    EXPECT_EQ(face.remove("/v1/roster/queue/mail").body, "a");
    EXPECT_EQ(face.remove("/v1/roster/queue/mail").body, "b");
    EXPECT_EQ(face.remove("/v1/roster/queue/mail").status, 404);
}

TEST(CoordinationApi, a_free_lock_has_no_owners) {
    const AgentFace face;

    EXPECT_EQ(face.get("/v1/roster/locks").body, "[]");
    EXPECT_EQ(face.get("/v1/roster/locks/backup").body,
              R"({"Name":"backup","Owners":[],"Waiting":[]})");
    EXPECT_EQ(face.remove("/v1/roster/locks/backup").status, 404);
}

TEST(CoordinationApi, lists_and_breaks_what_sessions_have_locked) {
    const AgentFace face;
    const auto made =
        face.put("/v1/session/create", R"({"Name": "deployer", "LockDelay": 0, "Checks": []})");
    const std::string id(boost::json::parse(made.body).at("ID").as_string());
    EXPECT_EQ(face.put("/v1/kv/jobs/leader?acquire=" + id, "me").body, "true");

    const auto locks = face.json("/v1/roster/locks").as_array();

    ASSERT_EQ(locks.size(), 1U);
    EXPECT_EQ(locks[0].at("Name"), "/roster/kv/jobs/leader");
    const auto& owner = locks[0].at("Owners").at(0);
    EXPECT_EQ(owner.at("Command"), "deployer");
    EXPECT_EQ(owner.at("Session").as_string(), id);
    EXPECT_GT(owner.at("SinceMs").as_int64(), 0);
    const std::string lock = "/v1/roster/locks/%2Froster%2Fkv%2Fjobs%2Fleader";
    EXPECT_EQ(face.json(lock), locks[0]);
    const auto key = face.get("/v1/kv/jobs/leader");
    auto waiting = face.client();
    waiting.ask("GET", "/v1/kv/jobs/leader?index=" + std::to_string(key.index()));
    EXPECT_TRUE(face.parked(1));
    EXPECT_EQ(face.json(lock).at("Watching"),
              (boost::json::value{{"Host", "host1"}, {"Clients", 1}}));
    EXPECT_EQ(face.remove(lock).status, 200);
    EXPECT_EQ(face.remove(lock).status, 404);
    EXPECT_EQ(face.get("/v1/roster/locks").body, "[]");
}

}  // namespace
}  // namespace http::fleet
