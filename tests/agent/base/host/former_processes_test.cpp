#include "agent/base/host/former_processes.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <sys/wait.h>
#include <unistd.h>

namespace {

TEST(FormerProcesses, are_left_until_the_last_has_ended) {
    const ::pid_t child = ::fork();
    if (child == 0) {
        ::pause();
        ::_exit(0);
    }
    agent::host::FormerProcesses former;
    EXPECT_FALSE(former.any_left());

    former.add(child);
    EXPECT_TRUE(former.any_left());
    ::kill(child, SIGKILL);
    ::siginfo_t end{};
    ::waitid(P_PID, static_cast<::id_t>(child), &end, WEXITED | WNOWAIT);

    EXPECT_FALSE(former.any_left()) << "also before its parent has waited for it";
    ::waitpid(child, nullptr, 0);
    former.add(child);
    EXPECT_FALSE(former.any_left()) << "it had ended before";
}

}  // namespace
