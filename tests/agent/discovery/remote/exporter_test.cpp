#include "agent/discovery/remote/exporter.hpp"

#include "tests/support/catalog_step.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::remote {
namespace {

using std::chrono_literals::operator""s;
using testing::ElementsAre;
using testing::Field;

std::shared_ptr<const catalog::ServiceView> exported_service(const std::string& name,
                                                             std::uint16_t port = 80) {
    return support::make_service(name, {{support::make_node("host1", "10.0.0.1"), "", port}});
}

Frame next_of(Exporter& exporter, TimePoint now = {}) {
    Frame frame;
    exporter.fill(frame, now);
    return frame;
}

TEST(Exporter, sends_what_its_patterns_cover_and_never_the_servers) {
    const Exporter::Views all{
        exported_service("api-users"), exported_service("consul"), exported_service("db")};
    Exporter some("east", {{"API-*", "consul"}}, all);
    EXPECT_FALSE(some.has_work()) << "before the sums";

    EXPECT_TRUE(some.compare({0}));

    const auto frame = next_of(some);
    EXPECT_THAT(frame.put, ElementsAre(Field(&Copy::key, "api-users/api-users-1@host1")));
    EXPECT_TRUE(frame.complete);
    EXPECT_FALSE(some.compare({0}));
}

TEST(Exporter, sends_only_the_newest_state_and_no_output_of_a_check) {
    auto web = exported_service("web");
    Exporter exporter("east", {}, {web});
    exporter.compare({0});
    exporter.stored(next_of(exporter).number);
    const auto change_to = [&](const std::shared_ptr<const catalog::ServiceView>& after) {
        exporter.publish(support::changed_services({{std::exchange(web, after), after}}), {});
    };
    auto checked = std::make_shared<catalog::ServiceView>(*web);
    support::change_record(support::edit(*checked)->front(),
                           [](auto& record) { record.service.unit = "web.service"; });
    change_to(checked);
    EXPECT_FALSE(exporter.has_work());

    change_to(exported_service("web", 81));
    change_to(nullptr);
    exporter.confirm(7, {});

    const auto frame = next_of(exporter);
    EXPECT_TRUE(frame.put.empty());
    EXPECT_THAT(frame.remove, ElementsAre("web/web-1@host1"));
    EXPECT_EQ(exporter.lag(TimePoint() + 6s), 6s);
    EXPECT_EQ(exporter.confirmed(), 0);
    exporter.stored(frame.number);
    EXPECT_EQ(exporter.lag(TimePoint() + 6s), 0s);
    EXPECT_EQ(exporter.confirmed(), 7);
}

TEST(Exporter, sends_held_instances_like_the_others) {
    const auto node = support::make_node("host1", "10.0.0.1");
    const support::Instance held{.node = node, .hold = catalog::Hold::many};
    Exporter exporter("east", {}, {support::make_service("web", {{node}, held, held, held})});
    exporter.compare({0});

    EXPECT_EQ(next_of(exporter).put.size(), 4U);
}

TEST(Exporter, waits_while_its_window_is_full) {
    Exporter::Views all;
    for (int i = 0; i < 3000; ++i)
        all.push_back(exported_service(std::to_string(i) + std::string(200, 's')));
    Exporter exporter("east", {}, all);
    exporter.compare({0});

    Frame last;
    while (exporter.has_work()) last = next_of(exporter);
    EXPECT_FALSE(last.complete);

    exporter.stored(last.number);
    EXPECT_TRUE(exporter.has_work());
}

}  // namespace
}  // namespace agent::remote
