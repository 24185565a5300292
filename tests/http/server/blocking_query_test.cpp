#include "http/server/blocking_query.hpp"

#include "http/server/catalog_view.hpp"
#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(BlockingQueries, jitter_at_most_a_sixteenth_of_the_wait) {
    boost::asio::io_context io;
    BlockingQueries queries(io, 10);

    for (int i = 0; i < 1000; ++i) {
        const auto wait = queries.jittered(seconds(16));
        EXPECT_GE(wait, seconds(16));
        EXPECT_LE(wait, seconds(17));
    }
}

Answer answer(std::uint64_t index, std::string body) {
    Answer made;
    made.index = index;
    made.response.body = std::move(body);
    return made;
}

TEST(BlockingQueries, keep_the_index_of_a_result_that_did_not_change) {
    boost::asio::io_context io;
    BlockingQueries queries(io, 10);
    auto first = answer(5, "a");
    auto same = answer(9, "a");
    auto other = answer(9, "b");

    queries.settle("q", first, 9);
    queries.settle("q", same, 9);
    queries.settle("q", other, 9);

    EXPECT_EQ(first.index, 5U);
    EXPECT_EQ(same.index, 5U);
    EXPECT_EQ(other.index, 9U);
}

TEST(BlockingQueries, never_take_an_index_back) {
    boost::asio::io_context io;
    BlockingQueries queries(io, 10);
    auto present = answer(20, "there");
    auto gone = answer(4, "gone");

    queries.settle("q", present, 20);
    queries.settle("q", gone, 25);

    EXPECT_EQ(gone.index, 25U);
}

TEST(BlockingQueries, forget_the_oldest_results_when_there_are_too_many) {
    boost::asio::io_context io;
    BlockingQueries queries(io, 10);
    auto first = answer(5, "a");
    queries.settle("first", first, 5);
    for (int i = 0; i < 50'000; ++i) {
        auto filler = answer(6, "x");
        queries.settle("filler " + std::to_string(i), filler, 6);
    }

    auto again = answer(7, "a");
    queries.settle("first", again, 7);

    EXPECT_EQ(again.index, 7U);  // The result was forgotten, so it gets the scope's index.
}

constexpr std::string_view web_path = "/v1/health/service/web";

TEST(BlockingQuery, answers_at_once_without_an_index_or_with_an_old_one) {
    Face face;
    face.publish(web_publication(10));

    EXPECT_EQ(face.get(web_path).index(), 10U);
    EXPECT_EQ(face.get(std::string(web_path) + "?index=9").index(), 10U);
    EXPECT_EQ(face.get(std::string(web_path) + "?index=0").index(), 10U);
}

TEST(BlockingQuery, wakes_when_its_result_changes) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    face.publish(web_publication(11, agent::Health::critical));

    const auto reply = client.receive();
    EXPECT_EQ(reply.status, 200);
    EXPECT_EQ(reply.index(), 11U);
    EXPECT_NE(reply.body.find("critical"), std::string::npos);
    EXPECT_TRUE(face.parked(0));
}

TEST(BlockingQuery, sleeps_on_when_only_what_it_filters_out_changed) {
    Face face;
    face.publish(web_publication(10, agent::Health::warning));
    auto passing = face.client();
    auto primary = face.client();
    passing.ask("GET",
                std::string(web_path) + "?passing&index=10&filter=Service.ID%20==%20%22web-2%22");
    primary.ask("GET", "/v1/catalog/service/web?tag=nobody&index=10");
    ASSERT_TRUE(face.parked(2));

    face.publish(web_publication(11, agent::Health::critical));

    EXPECT_TRUE(face.wait_for("roster_http_waiting_spared_total", 2));
    EXPECT_TRUE(passing.silent_for(milliseconds(0)));
    face.publish(web_publication(12, agent::Health::passing));
    EXPECT_EQ(passing.receive().index(), 12U);
    EXPECT_TRUE(primary.silent_for(milliseconds(0)));
}

TEST(BlockingQuery, is_not_looked_at_when_another_service_changes) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    auto other = support::publication(11);
    other.services = {{.after = support::make_service("api", {})}};
    face.publish(std::move(other));

    EXPECT_EQ(face.get("/v1/catalog/services").index(), 11U);
    EXPECT_EQ(face.metric("roster_http_waiting_spared_total"), 0);
    EXPECT_TRUE(client.silent_for(milliseconds(0)));
}

TEST(BlockingQuery, returns_the_same_index_and_body_when_time_is_up) {
    Face face;
    face.publish(web_publication(10));
    const auto before = face.get(web_path);

    const auto after = face.get(std::string(web_path) + "?index=10&wait=20ms");

    EXPECT_EQ(after.index(), 10U);
    EXPECT_EQ(after.body, before.body);
}

TEST(BlockingQuery, that_slept_through_a_change_it_filters_out_keeps_its_index) {
    Face face;
    face.publish(web_publication(10, agent::Health::warning));
    const auto target = std::string(web_path) + "?passing&filter=Service.ID%20==%20%22web-2%22";
    const auto first = face.get(target);
    face.publish(web_publication(11, agent::Health::critical));

    const auto second = face.get(target + "&index=" + std::to_string(first.index()) + "&wait=20ms");

    EXPECT_EQ(second.index(), first.index());
    EXPECT_EQ(second.body, "[]");
}

TEST(BlockingQuery, on_a_missing_service_has_an_index_and_wakes_when_it_comes) {
    Face face;
    face.publish(support::publication(10));
    const auto missing = face.get(web_path);
    EXPECT_EQ(missing.body, "[]");
    EXPECT_EQ(missing.index(), 10U);
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    face.publish(web_publication(11));

    EXPECT_EQ(client.receive().index(), 11U);
}

TEST(BlockingQuery, does_not_go_back_when_its_service_vanishes) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));
    auto gone = support::publication(11);
    gone.services = {support::gone_service("web")};

    face.publish(std::move(gone));

    const auto reply = client.receive();
    EXPECT_EQ(reply.body, "[]");
    EXPECT_EQ(reply.index(), 11U);
}

TEST(BlockingQuery, with_an_index_from_the_future_returns_at_once_with_ours) {
    Face face;
    face.publish(web_publication(10));

    EXPECT_EQ(face.get(std::string(web_path) + "?index=5000").index(), 10U);
}

TEST(BlockingQuery, is_answered_when_the_ensemble_was_restored) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    face.publish(web_publication(4));

    EXPECT_EQ(client.receive().index(), 4U);
}

TEST(BlockingQuery, ends_when_its_client_hangs_up) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    client.shutdown();

    EXPECT_TRUE(face.parked(0));
    EXPECT_TRUE(face.wait_for("roster_http_connections", 0));
}

TEST(BlockingQuery, above_the_limit_is_refused) {
    ServerOptions options;
    options.limits.waiting_max = 1;
    Face face(std::move(options));
    face.publish(web_publication(10));
    auto first = face.client();
    first.ask("GET", std::string(web_path) + "?index=10");
    ASSERT_TRUE(face.parked(1));

    EXPECT_EQ(face.get(std::string(web_path) + "?index=10").status, 429);
    EXPECT_EQ(face.metric("roster_http_waiting_refused_total"), 1);
}

TEST(BlockingQuery, wakes_many_at_once) {
    Face face;
    face.publish(web_publication(10));
    std::vector<std::unique_ptr<RawClient>> clients;
    for (int i = 0; i < 200; ++i) {
        clients.push_back(std::make_unique<RawClient>(face.server().ports().front()));
        clients.back()->ask("GET", std::string(web_path) + "?index=10");
    }
    ASSERT_TRUE(face.parked(200));

    face.publish(web_publication(11, agent::Health::critical));

    for (auto& client : clients) EXPECT_EQ(client->receive().index(), 11U);
}

}  // namespace
}  // namespace http
