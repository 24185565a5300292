#include "modules/fleet/coordination/coordination.hpp"

#include "coord/recipe/lock.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::coordination {
namespace {

class CoordinationTest : public testing::Test {
protected:
    void SetUp() override { client.start(); }
    template <class T>
    T run(coord::Task<T> task) {
        return coord::run_task(io, std::move(task));
    }

    boost::asio::io_context io;
    coord::RunningCore core{quick_core()};
    coord::Client client{io, {.connect = address_of(core), .resume = {}}};
    Coordination coordination{client};
};

TEST_F(CoordinationTest, lists_and_breaks_locks) {
    EXPECT_TRUE(run(coordination.locks()).value().empty());
    const auto label = encode(label_of({"rsync"}));
    coord::Lock lock(client, {"/roster/locks/backup", coord::LockKind::exclusive, label});
    const auto fence = run(lock.acquire()).value();

    const auto locks = run(coordination.locks()).value();

    ASSERT_EQ(locks.size(), 1U);
    EXPECT_EQ(locks[0].name, "backup");
    EXPECT_EQ(locks[0].owners.at(0).process.command, "rsync");
    EXPECT_EQ(locks[0].owners.at(0).fence, static_cast<std::int64_t>(fence));
    EXPECT_EQ(run(coordination.break_lock("backup")).value(), 1U);
    EXPECT_EQ(run(coordination.break_lock("backup")).value(), 0U);
    EXPECT_EQ(run(coordination.lock("a/b")).error(), coord::Errc::bad_arguments);
}

TEST_F(CoordinationTest, lists_locks_beside_names_that_are_no_path_and_locks_that_are_secret) {
    coord::Lock odd(client, {"/roster/locks/%2F%2F", coord::LockKind::exclusive, ""});
    coord::Lock plain(client, {"/roster/locks/zoo", coord::LockKind::exclusive, ""});
    ASSERT_TRUE(run(odd.acquire()) && run(plain.acquire()));
    const std::vector<coord::Acl> others{{coord::perm::all, {"ip", "192.0.2.1"}}};
    const coord::CreateOp secret{"/roster/locks/secret", "", coord::CreateMode::persistent, others};
    ASSERT_TRUE(run(client.multi({secret})));

    const auto locks = run(coordination.locks()).value();

    ASSERT_EQ(locks.size(), 2U);
    EXPECT_EQ(locks[0].name, "%2F%2F");
    EXPECT_EQ(locks[1].name, "zoo");
}

TEST_F(CoordinationTest, emptying_a_queue_costs_the_same_for_each_entry) {
    constexpr int entries = 100;
    for (int i = 0; i < entries; ++i) ASSERT_TRUE(run(coordination.put("mail", "a")));
    const auto before = core.metric("roster_coord_requests_total");

    for (int i = 0; i < entries; ++i) ASSERT_EQ(run(coordination.take("mail")).value(), "a");

    // Two for each entry, one for the names, and pings.
    EXPECT_LT(core.metric("roster_coord_requests_total") - before, 2.5 * entries);
}

TEST_F(CoordinationTest, hands_out_ids_and_entries) {
    EXPECT_EQ(run(coordination.take_ids("job", 5)).value(), 1);
    EXPECT_EQ(run(coordination.take_ids("job", 1)).value(), 6);
    EXPECT_EQ(run(coordination.put("mail", "a")).value(), 0U);
    EXPECT_EQ(run(coordination.list("mail")).value().size(), 1U);
    EXPECT_EQ(run(coordination.take("mail")).value(), "a");
    EXPECT_EQ(run(coordination.put("a/b", "a")).error(), coord::Errc::bad_arguments);
}

}  // namespace
}  // namespace agent::coordination
