#include "tests/agent/consul/records.hpp"

#include <gtest/gtest.h>

namespace agent::consul {
namespace {

std::string fault(const std::string& behavior, const std::string& ttl) {
    Session session;
    session.behavior = behavior;
    session.ttl = ttl;
    return find_fault(session).value_or("");
}

TEST(ConsulSession, is_refused_with_the_texts_of_consul) {
    EXPECT_EQ(fault("", ""), "");
    EXPECT_EQ(fault("delete", "0s"), "");
    EXPECT_EQ(fault("release", "24h"), "");
    EXPECT_EQ(fault("x", ""), "Invalid Behavior setting 'x'");
    EXPECT_EQ(fault("", "500ms"), "Invalid Session TTL '500000000', must be between [10s=24h0m0s]");
    EXPECT_EQ(fault("", "24h1s"),
              "Invalid Session TTL '86401000000000', must be between [10s=24h0m0s]");
    EXPECT_EQ(fault("", "soon"), "Session TTL 'soon' invalid: time: invalid duration \"soon\"");
}

TEST(ConsulSession, has_its_defaults_and_a_limited_lock_delay) {
    Session session;
    session.lock_delay = std::chrono::hours(1);

    EXPECT_EQ(find_fault(session), std::nullopt);

    EXPECT_EQ(session.behavior, "release");
    EXPECT_EQ(session.lock_delay, lock_delay_max);
    EXPECT_EQ(session.time_to_live(), std::chrono::milliseconds(0));
}

TEST(ConsulSession, keeps_its_time_to_live_in_units_that_consuls_clients_read) {
    Session session;
    session.ttl = "1d";

    EXPECT_EQ(find_fault(session), std::nullopt);

    EXPECT_EQ(session.ttl, "24h0m0s");
}

TEST(ConsulSession, comes_back_from_its_znode) {
    auto session = test_session();
    session.name = "locks \xff";
    session.behavior = "delete";
    session.lock_delay = std::chrono::milliseconds(1);
    session.node_checks = {"serfHealth"};
    session.service_checks = {{"service:web", "web"}};
    ConsulRecords records;

    records.put(znode_of(session_id('a'), session));

    const auto& back = *records.sessions().at(session_id('a'));
    EXPECT_EQ(back.id, session_id('a'));
    EXPECT_EQ(back.name, "locks \xEF\xBF\xBD");
    EXPECT_TRUE(back.deletes_keys());
    EXPECT_EQ(back.time_to_live(), std::chrono::seconds(10));
    EXPECT_EQ(back.lock_delay, session.lock_delay);
    EXPECT_EQ(back.node_checks, session.node_checks);
    EXPECT_EQ(back.service_checks, session.service_checks);
    EXPECT_EQ(back.create_index, CatalogIndex{7});
}

}  // namespace
}  // namespace agent::consul
