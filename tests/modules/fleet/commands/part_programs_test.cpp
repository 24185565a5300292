#include "modules/fleet/commands/part_programs.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>

namespace agent::cli::fleet {
namespace {

// Runs part 0. Its script finds a folder in $0.
struct OnePart {
    explicit OnePart(const std::string& script, bool may_start = true)
        : programs(io,
                   {"index",
                    1,
                    {"sh", "-c", script, folder.path()},
                    std::chrono::milliseconds(50),
                    0,
                    "unix:" + (folder.path() / "none").string()},
                   {.may_start = [may_start] { return may_start; },
                    .ended = [this](shares::Part, bool done) { is_done = done; },
                    .say = [](const auto&) {},
                    .give_up = [](int) {}}) {
        programs.start(0, 1);
    }
    [[nodiscard]] bool has_run() const { return std::filesystem::exists(folder.path() / "ran"); }
    std::optional<bool> await_end() {
        coord::run_until(io, [this] { return is_done.has_value(); });
        return is_done;
    }

    coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    PartPrograms programs;
    std::optional<bool> is_done;
};

TEST(PartPrograms, a_program_that_fails_runs_again) {
    OnePart part("[ -e $0/ran ] || { touch $0/ran; exit 1; }");

    EXPECT_EQ(part.await_end(), true);
}

TEST(PartPrograms, a_program_that_is_stopped_is_not_done_whatever_it_does) {
    for (const auto* reaction : {"", "exit 0"}) {
        OnePart part("trap '" + std::string(reaction) +
                     "' TERM; touch $0/ran; while :; do sleep 1; done");
        ASSERT_TRUE(coord::run_until(part.io, [&] { return part.has_run(); }));

        part.programs.stop(0);

        EXPECT_EQ(part.await_end(), false) << reaction;
    }
}

TEST(PartPrograms, nothing_starts_while_the_lock_is_in_doubt) {
    OnePart part("touch $0/ran", false);

    EXPECT_EQ(part.await_end(), false);
    EXPECT_FALSE(part.has_run());
}

}  // namespace
}  // namespace agent::cli::fleet
