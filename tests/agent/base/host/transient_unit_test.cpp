#include "agent/base/host/transient_unit.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <cstdlib>

namespace {

// The system test of jobs has a real systemd.
TEST(TransientUnit, without_systemd_every_call_fails_and_no_unit_counts_as_gone) {
    const coord::TemporaryDirectory folder;
    ::setenv("DBUS_SYSTEM_BUS_ADDRESS", ("unix:path=" + (folder / "none").string()).c_str(), 1);
    agent::host::TransientUnit unit("roster-job-1.service");
    ::unsetenv("DBUS_SYSTEM_BUS_ADDRESS");

    EXPECT_NE(unit.start({"test", {"/bin/true"}, "root", {}, {}, {}}), "");
    EXPECT_NE(unit.stop(), "");
    EXPECT_NE(unit.release(), "");
    EXPECT_FALSE(unit.look().value);
}

}  // namespace
