#include "agent/cli/interrupt_notice.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace agent::cli {
namespace {

// Returns the handler that was there.
auto handle_interrupt(void (*handler)(int)) { return std::signal(SIGINT, handler); }

TEST(InterruptNotice, handles_the_signal_only_while_it_exists) {
    const auto before = handle_interrupt(SIG_DFL);
    struct ::sigaction during {};
    {
        const InterruptNotice notice("jobs run", "job 7 goes on");
        ::sigaction(SIGINT, nullptr, &during);
    }

    EXPECT_NE(during.sa_handler, SIG_DFL);
    EXPECT_EQ(handle_interrupt(before), SIG_DFL);
}

TEST(InterruptNotice, leaves_an_ignored_signal_ignored) {
    const auto before = handle_interrupt(SIG_IGN);
    const InterruptNotice notice("jobs run", "job 7 goes on");

    EXPECT_EQ(handle_interrupt(before), SIG_IGN);
}

}  // namespace
}  // namespace agent::cli
