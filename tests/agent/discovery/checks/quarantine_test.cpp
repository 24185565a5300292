#include "agent/discovery/checks/quarantine.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <map>
#include <string>

namespace {

using agent::checks::Quarantine;
using Crashes = std::map<std::string, int>;

// One run is over by then, and one is not.
void end_by(int signal, const std::filesystem::path& file) {
    const Quarantine quarantine(file);
    const Quarantine of_another_agent(file.string() + "-other");
    Quarantine::watch_crashes();
    auto over = quarantine.begin_run("over");
    const auto wicked = quarantine.begin_run("wicked\n1");
    over.reset();
    ::raise(signal);
}

TEST(Quarantine, crashes_are_lines_and_half_a_line_is_none) {
    EXPECT_EQ(agent::checks::count_crashes("a\nb%0A\na\nc"), (Crashes{{"a", 2}, {"b\n", 1}}));
    EXPECT_EQ(agent::checks::count_crashes("\n\n"), Crashes{});
}

TEST(Quarantine, holds_what_ran_at_three_crashes_until_it_is_cleared) {
    const coord::TemporaryDirectory directory;
    const auto file = directory / "crashes";

    for (int i = 0; i < 3; ++i) {
        EXPECT_FALSE(Quarantine(file).holds("wicked\n1"));
        EXPECT_EXIT(end_by(SIGABRT, file), testing::KilledBySignal(SIGABRT), "");
    }

    Quarantine quarantine(file);
    EXPECT_EQ(quarantine.crashes(), (Crashes{{"wicked\n1", 3}}));
    EXPECT_TRUE(quarantine.holds("wicked\n1"));
    quarantine.clear("wicked\n1");
    EXPECT_FALSE(quarantine.holds("wicked\n1"));
    EXPECT_EQ(Quarantine(file).crashes(), Crashes{});
}

TEST(Quarantine, does_not_mind_how_others_end_the_process) {
    const coord::TemporaryDirectory directory;
    const auto file = directory / "crashes";

    EXPECT_EXIT(end_by(SIGTERM, file), testing::KilledBySignal(SIGTERM), "");
    EXPECT_EXIT(end_by(SIGKILL, file), testing::KilledBySignal(SIGKILL), "");

    EXPECT_EQ(Quarantine(file).crashes(), Crashes{});
}

}  // namespace
