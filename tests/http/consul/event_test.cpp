#include "http/consul/event.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(EventApi, brings_what_is_fired_to_who_waits) {
    const AgentFace face;
    EXPECT_EQ(face.get("/v1/event/list").index(), 1U);
    auto waiting = face.client();
    waiting.ask("GET", "/v1/event/list?wait=60s&index=1");
    ASSERT_TRUE(face.parked(1));

    const auto fired = boost::json::parse(face.put("/v1/event/fire/deploy?node=host", "now").body);

    EXPECT_EQ(fired.at("LTime").to_number<int>(), 0);
    EXPECT_EQ(fired.at("Payload").as_string(), "bm93");
    const auto reply = waiting.receive();
    const auto events = boost::json::parse(reply.body).as_array();
    ASSERT_EQ(events.size(), 1U);
    EXPECT_EQ(events.at(0).at("ID"), fired.at("ID"));
    // Consul's client takes the index for the newest event's id.
    std::string id(events.at(0).at("ID").as_string());
    std::erase(id, '-');
    EXPECT_EQ(std::stoull(id.substr(0, 16), nullptr, 16) ^ std::stoull(id.substr(16), nullptr, 16),
              reply.index());
    EXPECT_EQ(face.get("/v1/event/list?name=other").body, "[]");
}

TEST(EventApi, lists_an_event_as_soon_as_it_is_fired) {
    const AgentFace face;

    for (std::size_t i = 1; i <= 20; ++i) {
        face.put("/v1/event/fire/deploy");
        ASSERT_EQ(face.json("/v1/event/list").as_array().size(), i);
    }
}

TEST(EventApi, leaves_out_what_is_for_others) {
    const AgentFace face;
    face.put("/v1/event/fire/theirs?node=host2");
    face.put("/v1/event/fire/theirs?service=web");
    face.put("/v1/event/fire/ours");

    const auto events = face.json("/v1/event/list").as_array();

    ASSERT_EQ(events.size(), 1U);
    EXPECT_EQ(events.at(0).at("Name").as_string(), "ours");
}

TEST(EventApi, refuses_with_the_texts_of_consul) {
    const AgentFace face;

    const auto large = face.put("/v1/event/fire/x", std::string(513, 'x'));
    EXPECT_EQ(large.status, 500);
    EXPECT_EQ(large.body, "user event exceeds configured limit of 512 bytes before encoding");
    EXPECT_EQ(face.put("/v1/event/fire/x?tag=v1").status, 500);
    EXPECT_EQ(face.put("/v1/event/fire/").body, "Missing name");
}

}  // namespace
}  // namespace http
