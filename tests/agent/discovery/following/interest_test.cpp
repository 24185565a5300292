#include "agent/discovery/following/interest.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::following {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

class InterestTest : public testing::Test {
protected:
    static bool unused(const Subject& /*subject*/) { return false; }

    bool is_again(const Subject& subject, Interest::TimePoint now) {
        return interest.is_asked_again(subject, now, std::chrono::seconds(1));
    }

    const Subject web{Subject::Kind::service, "Web"};
    const Subject db{Subject::Kind::service, "db"};
    const Subject host{Subject::Kind::node, "a/b"};
    const Interest::TimePoint begin{};
    Interest interest{hours(24), 2};
};

TEST_F(InterestTest, questions_within_a_second_are_one) {
    EXPECT_FALSE(is_again(web, begin));
    EXPECT_FALSE(is_again(web, begin + milliseconds(900)));
    EXPECT_TRUE(is_again(web, begin + milliseconds(1100)));
    EXPECT_FALSE(is_again(web, begin + hours(30))) << "that was too long ago";
}

TEST_F(InterestTest, is_limited) {
    for (const auto& subject : {web, db, host}) is_again(subject, begin);
    EXPECT_TRUE(is_again(host, begin + hours(1)));
    EXPECT_FALSE(is_again(web, begin + hours(1))) << "it was forgotten";

    EXPECT_TRUE(interest.want(web, begin));
    EXPECT_TRUE(interest.want(db, begin));
    EXPECT_FALSE(interest.want(host, begin));
    EXPECT_TRUE(interest.want(web, begin));
}

TEST_F(InterestTest, ends_a_day_after_the_last_use) {
    interest.want(web, begin);
    interest.want(db, begin);

    EXPECT_THAT(interest.expire(begin + hours(10), [&](auto& one) { return one == db; }),
                IsEmpty());
    EXPECT_THAT(interest.expire(begin + hours(24), unused), ElementsAre(web));
    EXPECT_THAT(interest.expire(begin + hours(34), unused), ElementsAre(db));
}

TEST_F(InterestTest, is_saved_as_the_time_that_is_left) {
    interest.want(host, begin);
    auto saved = interest.save(begin + hours(20));
    saved.emplace_back("nonsense", 1);
    saved.emplace_back("service/db", INT64_MAX);
    const auto later = begin + hours(9000);
    Interest next(hours(24), 2);

    EXPECT_THAT(next.restore(saved, later), ElementsAre(host, db));

    EXPECT_THAT(next.expire(later + hours(3), unused), IsEmpty());
    EXPECT_THAT(next.expire(later + hours(4), unused), ElementsAre(host));
    EXPECT_THAT(next.expire(later + hours(24), unused), ElementsAre(db));
}

}  // namespace
}  // namespace agent::following
