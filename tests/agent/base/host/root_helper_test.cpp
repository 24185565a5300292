#include "agent/base/host/root_helper.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <unistd.h>

namespace {

agent::host::RootDuty echo_duty(const std::string& prefix) {
    return
        [prefix](std::string request) -> coord::Task<std::string> { co_return prefix + request; };
}

TEST(RootHelper, the_first_word_of_a_line_chooses_the_duty) {
    const coord::TemporaryDirectory folder;
    const agent::host::LocalSocket socket{folder / "socket", coord::test_patience};
    boost::asio::io_context io;
    agent::host::RootHelper helper(io,
                                   {io, socket.path},
                                   {.user = ::geteuid(),
                                    .duties = {{"restart", echo_duty("named:")}},
                                    .default_duty = echo_duty("default:")});
    helper.start();
    const auto ask = [&](const std::string& line) {
        return coord::run_task(io, agent::host::ask_root_helper(io, socket, line)).value;
    };

    EXPECT_EQ(ask("restart web.service"), "named:web.service\n");
    EXPECT_EQ(ask("{\"sink\": 1}"), "default:{\"sink\": 1}\n");
}

TEST(RootHelper, it_ends_when_it_is_idle) {
    const coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    agent::host::RootHelper helper(
        io, {io, (folder / "socket").string()}, {.idle = std::chrono::seconds(0)});
    helper.start();

    io.run_for(coord::test_patience);

    EXPECT_TRUE(io.stopped());
}

}  // namespace
