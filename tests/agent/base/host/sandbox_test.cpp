#include "agent/base/host/sandbox.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <sys/prctl.h>

namespace {

// Of Linux 6.3; the headers of Debian 12 do not have them.
constexpr int set_memory_deny_write_execute = 65;
constexpr unsigned long refuse_gain = 1;

TEST(Sandbox, that_forbids_to_generate_code_is_noticed) {
    const bool before = agent::host::find_sandbox().memory_deny_write_execute;

    const auto enter_and_look = [] {
        const bool is_known = ::prctl(set_memory_deny_write_execute, refuse_gain, 0, 0, 0) == 0;
        const bool is_found = agent::host::find_sandbox().memory_deny_write_execute;
        std::_Exit(is_found == is_known ? 0 : 1);
    };

    EXPECT_FALSE(before);
    EXPECT_EXIT(enter_and_look(), testing::ExitedWithCode(0), "");
}

}  // namespace
