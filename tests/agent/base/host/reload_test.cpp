#include "agent/base/host/reload.hpp"

#include "tests/support/fake_nginx_service.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace {

struct ReloadProof : testing::Test {
    bool fails(const agent::host::Reload& how) {
        const auto before = agent::host::find_workers(how);
        auto& programs = agent::host::linux_programs();
        return coord::run_task(io, agent::host::reload(io, programs, disk, how, before)).failed();
    }

    tests::FakeNginxService nginx;
    boost::asio::io_context io;
    coord::ThreadPool disk{1};
};

TEST_F(ReloadProof, a_service_needs_a_new_process) {
    EXPECT_FALSE(fails(nginx.reload_to("5000001 5000003")));
    EXPECT_TRUE(fails(nginx.reload_to("5000001 5000002")));
    EXPECT_TRUE(fails(nginx.reload_to("")));
}

TEST_F(ReloadProof, a_service_without_workers_needs_none) {
    EXPECT_FALSE(fails(nginx.reload_to("5000001", "5000001")));
    EXPECT_FALSE(fails(nginx.reload_to("", "")));
    const auto other_program = "5000001 " + std::to_string(::getpid());
    EXPECT_FALSE(fails(nginx.reload_to(other_program, other_program)));
}

TEST_F(ReloadProof, the_exit_code_decides_if_the_command_names_no_program) {
    EXPECT_FALSE(fails({.command = {"true"}}));
    EXPECT_TRUE(fails({.command = {"false"}}));
}

}  // namespace
