#include "modules/fleet/jobs/dispatcher.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"
#include "tests/support/faulty_link.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class JobDispatcher : public JobRig {
protected:
    struct Master {
        Master(coord::Client& client, std::int64_t fence) : cache(client, [] { return 0; }) {
            cache.subscribe([this] { dispatcher->wake(); });
            cache.start();
            dispatcher.emplace(client,
                               cache,
                               coord::Zxid{fence},
                               DispatcherOptions{[](const auto&) { return Presence::there; },
                                                 [] { return true; },
                                                 [] { return 0; }});
        }
        JobCache cache;
        std::optional<Dispatcher> dispatcher;
    };

    void report_done(const std::string& host) {
        auto task = task_of(host);
        task.state = TaskState::done;
        put(task_path(host, 1), encode(task));
    }
    void submit(const Job& job) {
        for (const auto& host : job.hosts) put(offers_path(host), offering_restart());
        create(job_path(1), encode(job));
    }
};

TEST_F(JobDispatcher, an_earlier_master_gives_no_task_once_a_later_one_has_begun) {
    const Master earlier(connect(), 1);
    submit(job_for({"a", "b"}, 1));
    ASSERT_TRUE(await_state("a", TaskState::ordered));
    put("/roster/orders", R"({"fence":2})");  // A later master takes over, and then does nothing.
    report_done("a");
    ASSERT_TRUE(
        await([&] { return earlier.cache.index().find(1)->state_of("a") == TaskState::done; }));

    const Master latest(connect(), 3);

    ASSERT_TRUE(await_state("b", TaskState::ordered));
    EXPECT_EQ(task_of("a").fence, 1);
    EXPECT_EQ(task_of("b").fence, 3);
}

TEST_F(JobDispatcher, a_thousand_hosts_get_one_task_each_over_a_link_that_breaks) {
    coord::FaultyLink link(io, core.port());
    const Master master(connect(link.address()), 1);
    ASSERT_TRUE(await([&] { return master.cache.is_synced(); }));
    auto job = job_for({});
    for (int i = 0; i < 1000; ++i) job.hosts.push_back("host" + std::to_string(i));
    link.cut_after(30'000);

    create(job_path(1), encode(job));

    ASSERT_TRUE(await([&] {
        return master.cache.index().find(1) != nullptr &&
               !master.cache.index().find(1)->is_running();
    }));
    const auto& tasks = master.cache.index().find(1)->tasks;
    EXPECT_EQ(tasks.size(), 1000U);
    for (const auto& [host, task] : tasks) EXPECT_EQ(task.version, 0) << host;
    EXPECT_GT(link.accepted(), 1U);
}

}  // namespace
}  // namespace agent::jobs
