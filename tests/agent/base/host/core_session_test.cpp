#include "agent/base/host/core_session.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::host {
namespace {

struct CoreSessionTest : testing::Test {
    CoreSessionTest() {
        client.on_state([this](auto state) { session.on_session_state(state); });
        session.start();
        EXPECT_TRUE(coord::run_until(
            io, [this] { return client.state() == coord::SessionState::connected; }));
    }

    const coord::TemporaryDirectory directory;
    coord::RunningCore core;
    boost::asio::io_context io;
    DataDir data{directory.path()};
    coord::ThreadPool disk{1};
    coord::Client client{io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}};
    int withdrawals = 0;
    CoreSession session{client,
                        data,
                        disk,
                        {"host1@embedded",
                         [this]() -> coord::Task<bool> {
                             ++withdrawals;
                             co_return false;
                         },
                         [] { return true; }}};
};

TEST_F(CoreSessionTest, the_next_process_goes_on_with_the_session) {
    const auto id = client.session().id;

    coord::run_task(io, session.stop(Ending::restarts));
    disk.join();

    const auto kept = data.load_session("host1@embedded");
    ASSERT_TRUE(kept);
    EXPECT_EQ(kept->id, id);
    EXPECT_EQ(withdrawals, 0);
}

TEST_F(CoreSessionTest, a_host_that_leaves_withdraws_its_services_and_ends_the_session) {
    coord::run_task(io, session.stop(Ending::leaves));

    EXPECT_EQ(withdrawals, 1);
    EXPECT_FALSE(data.load_session("host1@embedded"));
    EXPECT_EQ(client.state(), coord::SessionState::closed);
}

}  // namespace
}  // namespace agent::host
