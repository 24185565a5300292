#include "agent/discovery/connections/hung_instances.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

class HungInstancesTest : public testing::Test {
protected:
    using Seconds = std::chrono::seconds;

    static host::Endpoint at(std::uint16_t port) {
        return {boost::asio::ip::make_address("10.0.0.1"), port};
    }
    // The first of two instances is hung.
    void serve(Seconds interval, Health other = Health::passing, Seconds timeout = {}) {
        const auto node = support::make_node("host1", "10.0.0.1");
        auto db = *support::make_service(
            "db", {{node, "", 1, {}, Health::critical}, {node, "", 2, {}, other}});
        support::change_record(support::edit(db)->front(), [&](auto& record) {
            record.checks.emplace_back().definition.interval = interval;
            record.checks.back().definition.timeout = timeout;
        });
        answered.put("db", std::make_shared<const catalog::ServiceView>(db));
    }
    void find(bulletins::FindingKind kind, int second) {
        hung.take({{.kind = kind, .service = "db", .instance = "db-1", .host = "host1"}},
                  time(second));
    }
    bool is_due(int second) {
        return hung.take_due(answered, unreachable, time(second)) == UnwantedPeers{{at(1)}};
    }
    static HungInstances::Time time(int second) { return HungInstances::Time(Seconds(second)); }

    AnsweredEndpoints answered{{}};
    std::set<host::Endpoint> unreachable;
    HungInstances hung{Seconds(10)};
};

TEST_F(HungInstancesTest, a_pause_is_not_enough) {
    serve(Seconds(1));
    find(bulletins::FindingKind::hung, 0);
    EXPECT_FALSE(is_due(9));
    find(bulletins::FindingKind::check_failed, 9);
    EXPECT_FALSE(is_due(10));

    find(bulletins::FindingKind::hung, 11);
    find(bulletins::FindingKind::hung, 15);

    EXPECT_FALSE(is_due(20));
    EXPECT_TRUE(is_due(21));
    EXPECT_FALSE(is_due(22));
}

TEST_F(HungInstancesTest, waits_for_two_further_checks) {
    serve(Seconds(30));
    find(bulletins::FindingKind::hung, 0);

    EXPECT_FALSE(is_due(59));
    EXPECT_TRUE(is_due(60));
    serve(Seconds(1), Health::passing, Seconds(30));
    EXPECT_FALSE(is_due(119));
    EXPECT_TRUE(is_due(120));
}

TEST_F(HungInstancesTest, a_drain_does_not_end_the_hang) {
    serve(Seconds(1));
    find(bulletins::FindingKind::hung, 0);
    auto db = *answered.find_service("db");
    support::edit(db)->front().set(catalog::Reason::draining);
    answered.put("db", std::make_shared<const catalog::ServiceView>(db));

    hung.take({}, time(5));

    EXPECT_TRUE(is_due(10));
}

TEST_F(HungInstancesTest, needs_another_instance_that_this_host_reaches) {
    serve(Seconds(1), Health::critical);
    find(bulletins::FindingKind::hung, 0);
    EXPECT_FALSE(is_due(20));
    serve(Seconds(1));
    unreachable = {at(2)};
    EXPECT_FALSE(is_due(20));

    unreachable.clear();

    EXPECT_TRUE(is_due(20));
}

}  // namespace
}  // namespace agent::connections
