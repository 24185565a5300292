#include "http/roster/event_stream.hpp"

#include "tests/http/face.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <vector>

namespace http {
namespace {

namespace json = boost::json;

struct Event {
    std::string kind;
    json::value data;
    std::string id;
};

std::vector<Event> parse_events(std::string_view text) {
    std::vector<Event> events(1);
    while (!text.empty()) {
        const auto line = text.substr(0, text.find('\n'));
        text.remove_prefix(line.size() + 1);
        if (line.starts_with("event: ")) events.back().kind = line.substr(7);
        if (line.starts_with("data: ")) events.back().data = json::parse(line.substr(6));
        if (line.starts_with("id: ")) events.back().id = line.substr(4);
        if (line.empty()) events.emplace_back();
    }
    events.pop_back();
    return events;
}

// Opens the stream and reads its header.
RawReply follow(RawClient& client, const std::string& last_event = {}) {
    client.send("GET /v1/roster/events HTTP/1.1\r\nHost: localhost\r\n" +
                (last_event.empty() ? "" : "Last-Event-ID: " + last_event + "\r\n") + "\r\n");
    return client.receive();
}

TEST(EventStream, begins_with_the_overview) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();

    EXPECT_EQ(follow(client).find("content-type"), "text/event-stream");
    const auto events = parse_events(client.receive_chunk());

    ASSERT_EQ(events.size(), 1U);
    EXPECT_EQ(events[0].kind, "overview");
    EXPECT_EQ(events[0].data.at("Services").at("All"), 1);
    EXPECT_EQ(events[0].id, "10");
}

TEST(EventStream, tells_the_new_state_of_a_changed_service) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    follow(client);
    client.receive_chunk();

    ASSERT_TRUE(face.parked(1));
    face.publish(web_publication(11, agent::Health::critical));
    const auto events = parse_events(client.receive_chunk());

    ASSERT_EQ(events.size(), 2U);
    EXPECT_EQ(events[0].kind, "overview");
    EXPECT_EQ(events[0].data.at("Services").at("Trouble"), 1);
    EXPECT_EQ(events[0].id, "");
    EXPECT_EQ(events[1].kind, "service");
    EXPECT_EQ(events[1].data.at("Name"), "web");
    EXPECT_EQ(events[1].data.at("Serving"), 1);
    EXPECT_EQ(events[1].data.at("Of"), 2);
    EXPECT_EQ(events[1].id, "11");
}

TEST(EventStream, resumes_after_the_last_event_that_the_client_has_seen) {
    Face face;
    face.publish(web_publication(10));
    face.publish(web_publication(11, agent::Health::critical));
    auto client = face.client();
    follow(client, "10");

    const auto events = parse_events(client.receive_chunk());

    ASSERT_EQ(events.size(), 2U);
    EXPECT_EQ(events[0].kind, "overview");
    EXPECT_EQ(events[1].data.at("Name"), "web");
}

TEST(EventStream, tells_a_client_to_read_everything_again_if_it_was_away_too_long) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    follow(client, "3");

    const auto events = parse_events(client.receive_chunk());

    ASSERT_EQ(events.size(), 2U);
    EXPECT_EQ(events[1].kind, "reset");
}

TEST(EventStream, tells_a_client_that_entries_of_the_journal_came_too_fast) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    follow(client);
    client.receive_chunk();
    ASSERT_TRUE(face.parked(1));

    auto news = std::make_shared<agent::journal::News>();
    news->entries.resize(10'001);
    face.server().publish(std::shared_ptr<const agent::journal::News>(news));
    const auto events = parse_events(client.receive_chunk());

    ASSERT_EQ(events.size(), 10'001U);
    EXPECT_EQ(events.front().kind, "journal");
    EXPECT_EQ(events.back().kind, "reset");
}

TEST(EventStream, begins_anew_after_an_id_that_is_not_its_own) {
    Face face;
    face.publish(web_publication(10));
    for (const std::string id : {"99999", "-1", "abc", "10x"}) {
        auto client = face.client();
        follow(client, id);
        const auto events = parse_events(client.receive_chunk());
        ASSERT_EQ(events.size(), 1U) << id;
        EXPECT_EQ(events[0].kind, "overview") << id;
    }
}

// Its client connects again, with the rights that it has now.
TEST(EventStream, ends_when_the_rights_change) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    follow(client);
    client.receive_chunk();
    ASSERT_TRUE(face.parked(1));

    face.server().publish(std::make_shared<const agent::rights::AclTable>());

    EXPECT_EQ(client.receive_chunk(), "");
    EXPECT_TRUE(face.parked(0));
}

TEST(EventStream, for_an_agent_that_has_the_core_ends_when_this_one_loses_it) {
    const std::string request =
        "GET /v1/roster/events HTTP/1.1\r\nHost: localhost\r\nX-Roster-Needs-Core: 1\r\n\r\n";
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.send(request);
    ASSERT_EQ(client.receive().status, 200);
    client.receive_chunk();
    ASSERT_TRUE(face.parked(1));

    auto lost = support::publication(10);
    lost.connected = false;
    face.publish(std::move(lost));

    EXPECT_EQ(client.receive_chunk(), "");
    auto again = face.client();
    again.send(request);
    const auto refusal = again.receive();
    EXPECT_EQ(refusal.status, 503);
    EXPECT_EQ(refusal.find("x-roster-needs-core"), "1");
}

TEST(EventStream, is_forgotten_when_its_client_hangs_up) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    follow(client);
    client.receive_chunk();
    ASSERT_TRUE(face.parked(1));

    client.shutdown();

    EXPECT_TRUE(face.parked(0));
    EXPECT_TRUE(face.wait_for("roster_http_connections", 0));
}

TEST(EventStream, is_not_opened_above_the_limit_of_waiting_clients) {
    ServerOptions options;
    options.limits.waiting_max = 1;
    Face face(std::move(options));
    face.publish(web_publication(10));
    auto first = face.client();
    follow(first);
    first.receive_chunk();
    ASSERT_TRUE(face.parked(1));

    EXPECT_EQ(face.get("/v1/roster/events").status, 429);
}

// HTTP/1.0 has no chunks: the end of the connection ends the reply.
TEST(EventStream, is_sent_without_chunks_to_an_old_client) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.send("GET /v1/roster/events HTTP/1.0\r\n\r\n");

    const auto header = client.receive();

    EXPECT_EQ(header.status, 200);
    EXPECT_EQ(header.find("transfer-encoding"), "");
    EXPECT_EQ(header.find("content-length"), "");
}

}  // namespace
}  // namespace http
