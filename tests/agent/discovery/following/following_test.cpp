#include "agent/discovery/following/following.hpp"

#include "agent/discovery/catalog/chosen_part.hpp"
#include "coord/base/awaited.hpp"
#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::following {
namespace {

using testing::ElementsAre;

// No core, and a server that answers when the test lets it. following_test.py has real ones.
class FollowingTest : public testing::Test {
protected:
    using Answer = std::variant<net::HttpReply, net::HttpFailure>;

    FollowingTest() {
        following.show_to([this](const auto& publication) {
            for (const auto& change : publication->services)
                if (change.after) shown.push_back(change.after->name);
        });
        auto step = support::publication(1);
        step.connected = false;
        step.directory =
            std::make_shared<const catalog::NameList>(catalog::NameList({"db", "web"}));
        following.publish(step);
    }
    ~FollowingTest() override { gate.set(true); }

    coord::Task<Answer> serve(net::HttpRequest request) {
        requests.push_back(request);
        co_await gate.wait();
        net::HttpReply reply;
        reply.body = body;
        co_return reply;
    }
    void ask(const Subject& subject, Keep keep = Keep::if_asked_again) {
        const auto note = [](coord::Task<Known> task, std::vector<Known>& to) -> coord::Task<void> {
            to.push_back(co_await std::move(task));
        };
        coord::spawn(io, "question", note(following.know(subject, keep), results));
    }
    Known know(const Subject& subject, Keep keep = Keep::if_asked_again) {
        gate.set(true);
        return coord::run_task(io, following.know(subject, keep));
    }

    const Subject web{Subject::Kind::service, "web"};
    boost::asio::io_context io;
    coord::Client client{io, {.connect = "127.0.0.1:1", .resume = {}}};
    catalog::Catalog part{client, {.follows_all = false}};
    coord::Awaited<bool> gate{io};
    std::string body = encode(catalog::collect({support::make_service("web", {})}, {}));
    std::vector<net::HttpRequest> requests;
    std::vector<std::string> shown;
    std::vector<Known> results;
    Following following{
        io,
        part,
        {.config = {.follow_max = 1}, .node = "host1", .ask = [this](auto request, const auto&) {
             return serve(std::move(request));
         }}};
};

TEST_F(FollowingTest, equal_questions_share_a_request_and_its_answer) {
    for (int i = 0; i < 3; ++i) ask(web);
    ASSERT_TRUE(coord::run_until(io, [&] { return !requests.empty(); }));

    EXPECT_EQ(know(web), Known::yes);
    EXPECT_EQ(know(web), Known::yes);

    EXPECT_THAT(results, ElementsAre(Known::yes, Known::yes, Known::yes));
    EXPECT_THAT(shown, ElementsAre("web"));
    ASSERT_EQ(requests.size(), 1U);
    EXPECT_EQ(requests[0].url, "/v1/roster/excerpt?of=service%2Fweb&sites");
}

TEST_F(FollowingTest, a_service_that_does_not_exist_needs_no_server) {
    EXPECT_EQ(know({Subject::Kind::service, "nothing"}), Known::yes);
    EXPECT_EQ(know({Subject::Kind::node, std::string(2000, 'x')}), Known::yes);

    EXPECT_TRUE(requests.empty());
}

TEST_F(FollowingTest, after_a_write_the_server_is_asked_again_and_an_old_answer_beats_none) {
    EXPECT_EQ(know(web), Known::yes);
    following.note_write();
    body = "damaged";

    EXPECT_EQ(know(web), Known::yes);
    EXPECT_EQ(know({Subject::Kind::service, "db"}), Known::unreachable);

    EXPECT_EQ(requests.size(), 3U);
}

TEST_F(FollowingTest, after_a_write_the_core_beats_an_old_answer) {
    auto step = support::publication(2);
    step.directory = following.coverage().lists()->directory;
    following.publish(step);
    EXPECT_EQ(know(web), Known::yes);
    following.note_write();
    body = "damaged";

    ask(web);
    ASSERT_TRUE(coord::run_until(io, [&] { return requests.size() == 2; }));
    io.poll();
    EXPECT_TRUE(results.empty());
    step.services.push_back({nullptr, support::make_service("web", {})});
    following.publish(step);

    ASSERT_TRUE(coord::run_until(io, [&] { return !results.empty(); }));
    EXPECT_THAT(results, ElementsAre(Known::yes));
}

TEST_F(FollowingTest, few_requests_are_on_their_way_and_few_questions_wait) {
    for (int i = 0; i < 1010; ++i) ask({Subject::Kind::node, std::to_string(i)});

    ASSERT_TRUE(coord::run_until(io, [&] { return results.size() >= 10 && requests.size() >= 8; }));

    EXPECT_EQ(requests.size(), 8U);
    EXPECT_THAT(results, testing::Each(Known::unreachable));
}

TEST_F(FollowingTest, a_caller_who_waits_for_changes_is_refused_above_the_limit) {
    EXPECT_EQ(know(web, Keep::followed), Known::yes);

    EXPECT_EQ(know({Subject::Kind::service, "db"}, Keep::followed), Known::too_many);

    catalog::SavedCatalog saved;
    following.save(saved);
    EXPECT_THAT(saved.asked, ElementsAre(testing::Key("service/web")));
}

}  // namespace
}  // namespace agent::following
