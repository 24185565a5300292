#include "agent/base/host/descendants.hpp"

#include "agent/base/host/child_process.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace {

TEST(Descendants, a_signal_reaches_the_children_of_a_child) {
    boost::asio::io_context io;
    agent::host::ChildProcess shell(
        io,
        {.args = {"/bin/sh", "-c", "sleep 100 & (sleep 100; true) & wait; wait"}, .capture = true});
    ASSERT_FALSE(shell.start().failed());
    ASSERT_TRUE(coord::run_until(io, [] { return agent::host::signal_descendants(0) >= 4; }));

    agent::host::signal_descendants(SIGKILL);

    EXPECT_EQ(coord::run_task(io, shell.wait()).signal, SIGKILL);
}

}  // namespace
