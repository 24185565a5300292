#include "modules/fleet/jobs/unit_launcher.hpp"

#include "tests/support/notify_socket.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace agent::jobs {
namespace {

// The system test of jobs runs units. These requests end before systemd is asked.
class UnitLauncherTest : public testing::Test {
protected:
    UnitLauncherTest() {
        std::ofstream(config)
            << "[[command]]\nname = 'x'\nrun = ['/bin/echo', '{a}']\nparams = {a = '[a-z]'}\n"
               "[[command]]\nname = 'stranger'\nrun = ['/bin/true']\nuser = 'no-such-user'";
        helper.start();
    }
    RunState check(RunRequest request) {
        return coord::run_task(io, launcher.call(std::move(request))).state;
    }

    tests::WithoutSystemBus without_bus;
    coord::TemporaryDirectory folder;
    std::filesystem::path config = folder / "roster.toml";
    boost::asio::io_context io;
    coord::ThreadPool pool{1};
    host::RootHelper helper{
        io,
        {io, (folder / "socket").string()},
        {.user = ::geteuid(),
         .duties = {{command_duty_name, make_command_duty(io, pool, config, "root")}}}};
    UnitLauncher launcher{io, folder / "socket"};
};

TEST_F(UnitLauncherTest, the_root_helper_checks_the_command_itself) {
    EXPECT_EQ(check({RunVerb::check, "job-1", "x", {{"a", "b"}}}), RunState::missing);
    EXPECT_EQ(check({RunVerb::check, "job-1", "x", {{"a", "b c"}}}), RunState::refused);
    EXPECT_EQ(check({RunVerb::check, "job-1", "y"}), RunState::refused);
    EXPECT_EQ(check({RunVerb::check, "job-1", "stranger"}), RunState::refused);

    std::filesystem::permissions(
        config, std::filesystem::perms::group_write, std::filesystem::perm_options::add);

    EXPECT_EQ(check({RunVerb::check, "job-1", "x", {{"a", "b"}}}), RunState::refused);
}

TEST_F(UnitLauncherTest, an_id_cannot_name_another_unit) {
    for (const std::string id : {"host", "", "job-1.service", "job-../x", "job-*"})
        EXPECT_FALSE(decode_run_request(R"({"verb":"stop","id":")" + id + "\"}").value) << id;
}

TEST_F(UnitLauncherTest, without_a_helper_it_is_unreachable) {
    UnitLauncher alone(io, folder / "none");

    EXPECT_EQ(coord::run_task(io, alone.call({RunVerb::check, "job-1"})).state,
              RunState::unreachable);
}

}  // namespace
}  // namespace agent::jobs
