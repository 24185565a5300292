#include "agent/cluster/rights/acl_store.hpp"

#include "tests/support/running_agent.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace agent::rights {
namespace {

using coord::run_task;
using coord::run_until;

class AclStoreTest : public testing::Test {
protected:
    AclStoreTest() {
        store_.start();
        other_.start();
        client_.start();
        rival_.start();
        EXPECT_TRUE(run_until(io_, [this] {
            return rival_.state() == coord::SessionState::connected &&
                   client_.state() == coord::SessionState::connected;
        }));
    }
    ~AclStoreTest() override {
        store_.stop();
        other_.stop();
        client_.abandon();
        rival_.abandon();
    }

    static boost::json::object token(std::string_view secret) {
        return {{"AccessorID", "t1"}, {"SecretHash", hash_secret(secret)}};
    }

    coord::RunningCore core_{quick_core()};
    boost::asio::io_context io_;
    coord::Client client_{io_, {.connect = address_of(core_), .resume = {}}};
    coord::Client rival_{io_, {.connect = address_of(core_), .resume = {}}};
    AclStore store_{client_};
    AclStore other_{rival_};  // of another agent
};

TEST_F(AclStoreTest, a_token_is_known_to_all_agents_until_it_is_removed) {
    ASSERT_TRUE(run_task(io_, store_.put(AclKind::token, "t1", token("secret"))));
    EXPECT_NE(store_.table()->find("secret", 0), nullptr) << "reads its own writes";
    EXPECT_TRUE(run_until(io_, [this] { return other_.table()->is_in_use(); }));

    ASSERT_TRUE(run_task(io_, other_.remove(AclKind::token, "t1")));

    EXPECT_TRUE(run_until(io_, [this] { return !store_.table()->is_in_use(); }));
}

TEST_F(AclStoreTest, a_new_token_leaves_the_others_and_earlier_tables_as_they_are) {
    ASSERT_TRUE(run_task(io_, store_.put(AclKind::token, "t1", token("first"))));
    const auto before = store_.table();

    ASSERT_TRUE(run_task(io_, store_.put(AclKind::token, "t2", token("second"))));

    EXPECT_EQ(store_.table()->find("first", 0), before->find("first", 0));
    EXPECT_NE(store_.table()->find("second", 0), nullptr);
    EXPECT_EQ(before->find("second", 0), nullptr);
}

TEST_F(AclStoreTest, of_two_tokens_with_one_secret_the_first_counts_until_it_is_removed) {
    for (const auto* id : {"t2", "t1"})
        ASSERT_TRUE(run_task(io_, store_.put(AclKind::token, id, token("same"))));
    EXPECT_EQ(store_.table()->find("same", 0)->accessor, "t1");

    ASSERT_TRUE(run_task(io_, store_.remove(AclKind::token, "t1")));

    ASSERT_NE(store_.table()->find("same", 0), nullptr);
    EXPECT_EQ(store_.table()->find("same", 0)->accessor, "t2");
}

TEST_F(AclStoreTest, a_second_bootstrap_changes_nothing) {
    AclTable::Items first;
    first["t1"] = token("first");
    AclTable::Items second;
    second["t2"] = token("second");
    ASSERT_TRUE(run_task(io_, store_.bootstrap(first)));

    const auto again = run_task(io_, other_.bootstrap(second));

    ASSERT_FALSE(again);
    EXPECT_EQ(again.error(), coord::Errc::node_exists);
    EXPECT_EQ(store_.table()->find("second", 0), nullptr);
}

TEST_F(AclStoreTest, what_others_write_there_is_skipped_and_counted) {
    ASSERT_TRUE(run_task(io_, store_.put(AclKind::policy, "p1", {{"Name", "web"}})));
    ASSERT_TRUE(
        run_task(io_, rival_.create("/roster/acl/token-x", "{", coord::CreateMode::persistent)));

    EXPECT_TRUE(run_until(io_, [this] { return store_.metrics().front().value == 1; }));
    EXPECT_TRUE(store_.table()->tokens.empty());
    EXPECT_TRUE(store_.table()->policies.contains("p1"));
}

}  // namespace
}  // namespace agent::rights
