#include "modules/fleet/jobs/job_cache.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using JobCacheTest = JobRig;

TEST_F(JobCacheTest, a_change_wakes_those_who_wait_for_it) {
    JobCache cache(connect(), [] { return 0; });
    cache.start();
    ASSERT_TRUE(await([&] { return cache.is_synced(); }));
    const auto before = cache.index().stamp();
    bool is_woken = false;
    const std::function<bool()> has_job = [&] { return cache.index().find(1) != nullptr; };
    coord::spawn(io, "wait", [&]() -> coord::Task<void> {
        is_woken = co_await cache.wait(has_job, std::chrono::hours(1));
    });

    create(job_path(1), encode(job_for({"a"})));

    EXPECT_TRUE(await([&] { return is_woken; }));
    EXPECT_EQ(cache.own(before), before);
    EXPECT_EQ(cache.own(cache.index().stamp() + 1), 0U);
    EXPECT_EQ(cache.own(17), 0U);
}

TEST_F(JobCacheTest, progress_of_a_client_is_lost_with_its_session) {
    JobCache cache(client, [] { return 0; });
    cache.start();
    auto& worker = connect();
    ASSERT_TRUE(run(worker.ensure_path("/roster/progress")));
    ASSERT_TRUE(run(worker.create("/roster/progress/import", "40", coord::CreateMode::ephemeral)));
    ASSERT_TRUE(await([&] { return !cache.index().progress().empty(); }));

    coord::run_task(io, worker.close(coord::test_patience));

    EXPECT_TRUE(await([&] {
        return cache.index().progress().begin()->second.value.state == ProgressState::lost;
    }));
}

}  // namespace
}  // namespace agent::jobs
