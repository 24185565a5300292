#include "agent/base/host/signals.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace {

TEST(Signals, what_we_were_told_to_ignore_stays_ignored) {
    auto* const before = std::signal(SIGHUP, SIG_IGN);

    const auto heeded = agent::host::without_ignored({SIGHUP, SIGTERM});
    std::signal(SIGHUP, before);

    EXPECT_EQ(heeded, std::vector<int>{SIGTERM});
}

TEST(Signals, only_a_signal_that_we_got_ends_the_process) {
    agent::host::end_by_noted_signal(128 + SIGHUP);

    EXPECT_EXIT(agent::host::end_by_noted_signal(agent::host::note_signal(SIGTERM)),
                testing::KilledBySignal(SIGTERM),
                "");
}

}  // namespace
