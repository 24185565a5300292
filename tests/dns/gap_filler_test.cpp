#include "dns/gap_filler.hpp"

#include "coord/base/awaited.hpp"
#include "tests/support/partial_names.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dns {
namespace {

using agent::following::Known;

class GapFillerTest : public testing::Test, protected support::PartialNames {
protected:
    GapFillerTest() { filler.start(); }

    coord::Task<Known> know(agent::following::Subject subject) {
        subjects.push_back(subject.text());
        co_return (co_await known.wait()).value_or(Known::unreachable);
    }
    void send(const char* name) { ASSERT_TRUE(queue.add(*hold(support::question(name, rr::a)))); }

    boost::asio::io_context io;
    coord::Awaited<Known> known{io};
    std::vector<std::string> subjects;
    ForwardInbox inbox{4096};
    ForwardQueue& queue = inbox.attach();
    GapFiller filler{io,
                     inbox,
                     face.responder,
                     {[this](auto subject) { return know(std::move(subject)); },
                      [](const Labels&) { return std::string("db"); }}};
};

TEST_F(GapFillerTest, answers_once_the_table_has_the_name) {
    send("db.service.roster.internal");
    send("front.query.roster.internal");
    ASSERT_TRUE(coord::run_until(io, [&] { return subjects.size() == 2; }));
    EXPECT_THAT(subjects, testing::Each("service/db"));
    EXPECT_TRUE(replies.empty());

    borrow_db();
    known.set(Known::yes);

    ASSERT_TRUE(coord::run_until(io, [&] { return replies.size() == 2; }));
    EXPECT_THAT(replies[0].data(), testing::ElementsAre("10.0.0.7"));
}

TEST_F(GapFillerTest, refuses_at_once_what_is_above_its_limit) {
    for (int i = 0; i < 2005; ++i) send("db.service.roster.internal");

    ASSERT_TRUE(coord::run_until(io, [&] { return subjects.size() == 2000; }));

    ASSERT_EQ(replies.size(), 5U);
    EXPECT_EQ(replies[0].rcode, support::number(Rcode::server_failure));
    known.set(Known::unreachable);
    EXPECT_TRUE(coord::run_until(io, [&] { return replies.size() == 2005; }));
}

}  // namespace
}  // namespace dns
