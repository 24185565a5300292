#include "modules/fleet/jobs/own_progress.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"

#include <gtest/gtest.h>

#include <sys/wait.h>

namespace agent::jobs {
namespace {

class OwnProgressTest : public JobRig {
protected:
    OwnProgressTest() {
        EXPECT_TRUE(run(client.exists("/")));
        progress.on_session_state(coord::SessionState::connected);
    }
    [[nodiscard]] bool shows(const std::string& name, const std::string& line) {
        return await([&] { return read(progress_path({name, "a"})) == line; });
    }

    bool is_performing = true;
    OwnProgress progress{client, "a", [this](Number) { return is_performing; }};
};

TEST_F(OwnProgressTest, many_reports_are_few_writes) {
    for (unsigned percent = 0; percent < 100; ++percent)
        progress.put("import", {.percent = percent, .text = "copying"}, {.process = ::getpid()});

    ASSERT_TRUE(shows("import", "99 copying"));
    EXPECT_LE(run(client.exists(progress_path({"import", "a"}))).value().version, 1);
}

TEST_F(OwnProgressTest, it_is_lost_with_its_process_or_its_time_to_live) {
    const auto child = ::fork();
    if (child == 0) ::_exit(0);
    ::waitpid(child, nullptr, 0);

    progress.put("died", {.percent = 40}, {.process = child});
    progress.put("silent", {.percent = 50}, {.ttl = std::chrono::milliseconds(1)});

    EXPECT_TRUE(shows("died", "lost 40 "));
    EXPECT_TRUE(shows("silent", "lost 50 "));
}

TEST_F(OwnProgressTest, only_its_own_process_can_change_a_result) {
    progress.put("lock/x", {ProgressState::done, 100}, {.process = 7});

    EXPECT_FALSE(progress.end("lock/y", ProgressState::failed, 7));
    EXPECT_FALSE(progress.end("lock/x", ProgressState::failed, 8));
    EXPECT_TRUE(progress.end("lock/x", ProgressState::failed, 7));
    EXPECT_TRUE(shows("lock/x", "failed 100 "));
}

TEST_F(OwnProgressTest, that_of_a_job_ends_with_the_task) {
    progress.put("job/7", {.percent = 40}, {});
    ASSERT_TRUE(shows("job/7", "40 "));

    is_performing = false;

    EXPECT_TRUE(shows("job/7", "(none)"));
}

}  // namespace
}  // namespace agent::jobs
