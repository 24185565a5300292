#include "http/roster/journal.hpp"

#include "tests/http/agent_face.hpp"
#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

// Entries come back through the tree.
boost::json::array
await_entries(const AgentFace& face, const std::string& query, std::size_t count) {
    const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
    auto entries = face.json("/v1/roster/journal?" + query).as_array();
    while (entries.size() < count && std::chrono::steady_clock::now() < deadline)
        entries = face.json("/v1/roster/journal?" + query).as_array();
    EXPECT_EQ(entries.size(), count) << query;
    return entries;
}

TEST(JournalApi, has_fields_beside_the_words_of_earlier_releases) {
    const AgentFace face;
    face.put("/v1/agent/service/register", R"({"ID":"web-1","Name":"web","Port":80})");
    face.put("/v1/agent/service/register", R"({"ID":"api-1","Name":"api"})");

    const auto entries = await_entries(face, "service=web", 1);

    ASSERT_EQ(entries.size(), 1U);
    const auto& entry = entries[0].as_object();
    EXPECT_EQ(entry.at("Service"), "web");
    EXPECT_EQ(entry.at("Instance"), "web-1@host1");
    EXPECT_EQ(entry.at("What"), "registered");
    EXPECT_EQ(entry.at("Why"), "by node host1");
    EXPECT_EQ(entry.at("Kind"), "instance");
    EXPECT_EQ(entry.at("ServiceID"), "web-1");
    EXPECT_EQ(entry.at("Node"), "host1");
    EXPECT_EQ(entry.at("Change"), "registered");
    EXPECT_EQ(entry.at("To"), "passing");
    EXPECT_GT(entry.at("Index").to_number<std::int64_t>(), 0);
    EXPECT_GT(entry.at("TimeMs").to_number<std::int64_t>(), 0);
    EXPECT_EQ(entry.at("ID").as_string().size(), 12U);
}

TEST(JournalApi, a_consistent_read_has_earlier_writes_and_needs_the_core) {
    AgentFace face;
    face.put("/v1/kv/a", "1");

    const auto reply = face.get("/v1/roster/journal?name=a&consistent");
    ASSERT_EQ(reply.status, 200);
    EXPECT_EQ(reply.find("x-consul-effective-consistency"), "consistent");
    EXPECT_EQ(boost::json::parse(reply.body).as_array().size(), 1U);

    face.stop_core();
    EXPECT_EQ(face.get("/v1/roster/journal?consistent").status, 500);
    EXPECT_EQ(face.get("/v1/roster/journal").status, 200);
}

TEST(JournalApi, names_who_wrote_a_key_but_not_its_value) {
    const AgentFace face;
    face.put("/v1/kv/app/flag", "secret");
    face.remove("/v1/kv/app/flag");

    const auto entries = await_entries(face, "name=app/flag", 2);

    ASSERT_EQ(entries.size(), 2U);
    EXPECT_EQ(entries[0].at("Change"), "set");
    EXPECT_EQ(entries[0].at("To"), "6 bytes");
    EXPECT_EQ(entries[1].at("Change"), "removed");
    EXPECT_EQ(entries[1].at("From"), "6 bytes");
    EXPECT_TRUE(std::string(entries[1].at("By").as_string()).ends_with(" on host1"));
    EXPECT_EQ(boost::json::serialize(entries).find("secret"), std::string::npos);
}

TEST(JournalApi, waits_for_the_next_change) {
    const AgentFace face;
    face.put("/v1/kv/a", "1");
    await_entries(face, "name=a", 1);
    const auto index = face.get("/v1/roster/journal").index();
    auto waiting = face.client();
    waiting.ask("GET", "/v1/roster/journal?name=b&index=" + std::to_string(index));
    ASSERT_TRUE(face.parked(1));

    face.put("/v1/kv/other", "1");
    face.put("/v1/kv/b", "1");

    const auto reply = waiting.receive();
    EXPECT_GT(reply.index(), index);
    EXPECT_NE(reply.body.find("\"b\""), std::string::npos) << reply.body;
}

TEST(JournalApi, answers_at_once_while_nothing_has_happened_yet) {
    const Face face;

    const auto reply = face.get("/v1/roster/journal");

    EXPECT_EQ(reply.status, 200);
    EXPECT_EQ(reply.body, "[]");
    auto waiting = face.client();
    waiting.ask("GET", "/v1/roster/journal?index=" + std::to_string(reply.index()));
    EXPECT_TRUE(face.parked(1));
}

TEST(JournalApi, refuses_what_is_no_number_and_no_time) {
    const AgentFace face;

    for (const auto* wrong : {"limit=many", "limit=-1", "from=lately", "to=x", "since=600"})
        EXPECT_EQ(face.get("/v1/roster/journal?" + std::string(wrong)).status, 400) << wrong;
    for (const auto* right : {"since=1d",
                              "since=2026-01-30T10:15:00Z",
                              "to=2026-01-30T10:15:00+02:00",
                              "from=yesterday&to=5min"})
        EXPECT_EQ(face.get(std::string("/v1/roster/journal?") + right).status, 200) << right;
    EXPECT_EQ(face.get("/v1/roster/journal?since=10m&limit=1").status, 200);
    EXPECT_NE(face.get("/v1/roster/journal").find("x-roster-since"), "");
}

}  // namespace
}  // namespace http
