#include "agent/discovery/connections/hook_program.hpp"

#include <gtest/gtest.h>

#include <set>

namespace agent::connections {
namespace {

// Newer kernels load such a program, so the system tests would not notice.
TEST(HookProgram, writes_only_whole_stack_slots_as_debian_12_demands_of_the_root_helper) {
    for (const auto call :
         {BPF_CGROUP_INET4_CONNECT, BPF_CGROUP_INET6_CONNECT, BPF_CGROUP_UDP4_SENDMSG}) {
        std::set<int> codes;
        for (const auto& instruction : make_program(call, {.range = {0xC612'0000, 15}}))
            if (instruction.dst_reg == BPF_REG_10) codes.insert(instruction.code);

        EXPECT_EQ(codes, std::set<int>{BPF_STX | BPF_MEM | BPF_DW});
    }
}

}  // namespace
}  // namespace agent::connections
