#include "agent/status/overview/missed_services.hpp"

#include "agent/status/overview/picture.hpp"
#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace agent::overview {
namespace {

class MissedServicesTest : public testing::Test {
protected:
    MissedServicesTest() { picture.apply(support::publication(5)); }

    void remember(const std::string& service, const expectations::Expectation& record) {
        using Stored = expectations::StoredExpectation;
        picture.apply(expectations::Expectations{
            {{.after = std::make_shared<const Stored>(Stored{service, record})}}});
    }
    void serve(const std::string& service, const std::vector<support::Instance>& instances) {
        auto step = support::publication(5);
        step.services = {{.after = support::make_service(service, instances)}};
        picture.apply(step);
    }

    const expectations::Expectation lost{
        .since_ms = 1, .is_established = true, .host = "a", .ended_ms = 9, .loss = "lost"};
    const support::Instance well{support::make_node("a", "10.0.0.1")};
    std::int64_t now_ms = 0;
    std::chrono::milliseconds clock_step{0};
    Picture picture{{}, [this] { return support::now_at(now_ms, clock_step); }};
};

TEST_F(MissedServicesTest, a_service_is_missed_until_an_instance_is_back) {
    remember("billing", lost);
    const auto overview = picture.look();
    ASSERT_EQ(overview.wrong.size(), 1U);
    EXPECT_EQ(overview.wrong.front().level, Level::down);
    EXPECT_EQ(overview.wrong.front().since_ms, 9);
    EXPECT_EQ(overview.services, 1U);

    serve("billing", {well});
    EXPECT_TRUE(picture.look().is_well());
}

TEST_F(MissedServicesTest, a_reader_learns_no_name_that_it_may_not_read) {
    auto secret = lost;
    secret.host = "secret-host";
    remember("billing", secret);
    const auto none = [](auto) { return false; };
    EXPECT_TRUE(picture.look({.sees_service = none}).is_well());
    const auto line = picture.look({.sees_host = none}).wrong.at(0);
    EXPECT_EQ((line.host + line.why).find("secret-host"), std::string::npos);
}

TEST_F(MissedServicesTest, an_instance_that_leaves_a_drained_host_counts_until_the_drain_ends) {
    const auto show_host = [this](const NodeRecord& record) {
        auto step = support::publication(5);
        step.nodes = {{.after = support::make_node("b", "10.0.0.2", record)}};
        picture.apply(step);
        return support::Instance{.node = step.nodes.front().after};
    };
    NodeRecord drained;
    drained.drain = Drain{.reason = "reboot"};
    remember("web", {.commanded = 2});
    serve("web", {well, show_host(drained)});
    serve("web", {well});
    EXPECT_TRUE(picture.look().is_well());

    for (const auto step : {support::one_day, -support::one_day}) {
        clock_step = step;
        EXPECT_TRUE(picture.look().is_well());
    }

    const auto back = show_host({});
    EXPECT_FALSE(picture.look().is_well());
    serve("web", {well, back});
    serve("web", {well});
    EXPECT_FALSE(picture.look().is_well());
}

TEST_F(MissedServicesTest, too_few_instances_are_wrong_but_a_drained_one_counts) {
    auto drained = well;
    drained.draining = true;
    serve("web", {well, drained});
    remember("web", {.commanded = 2});
    EXPECT_TRUE(picture.look().is_well());

    remember("web", {.commanded = 3});
    EXPECT_EQ(picture.look().wrong.at(0).level, Level::trouble);
    remember("web", {.commanded = 4});
    EXPECT_EQ(picture.look().wrong.at(0).level, Level::few);
    EXPECT_EQ(picture.look().wrong.at(0).expected, 4U);
}

TEST_F(MissedServicesTest, thousands_hide_no_other_problem) {
    auto brief = lost;
    brief.is_established = false;
    for (int i = 0; i < 10'000; ++i) remember("job" + std::to_string(i), brief);
    EXPECT_TRUE(picture.look().is_well());
    EXPECT_EQ(picture.look().notices.size(), MissedServices::notices_max);

    for (int i = 0; i < 10'000; ++i) remember("old" + std::to_string(i), lost);
    auto later = lost;
    later.ended_ms = 10;
    remember("zeta", later);
    auto warns = well;
    warns.health = Health::warning;
    serve("web", {warns});

    const auto overview = picture.look();
    EXPECT_EQ(overview.down, 10'001U);
    ASSERT_EQ(overview.wrong.size(), MissedServices::wrong_max + 1);
    EXPECT_EQ(overview.wrong.at(MissedServices::wrong_max - 1).name, "zeta");
    EXPECT_EQ(overview.wrong.back().name, "web");
    EXPECT_EQ(overview.left_out + overview.wrong.size() + overview.notices.size(), 20'002U);
}

}  // namespace
}  // namespace agent::overview
