#include "modules/fleet/jobs/job_engine.hpp"

#include "modules/fleet/jobs/job_cache.hpp"
#include "tests/modules/fleet/jobs/job_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class JobEngineTest : public JobRig {
protected:
    // A server with the host "a" in its catalog.
    JobEngine& start_server(bool is_server = true) {
        auto& made = servers.emplace_back(
            connect(),
            catalog,
            JobEngineOptions{"b", is_server, [this] { return is_guarded; }, [] { return 0; }});
        made.start();
        made.publish(everything);
        return made;
    }
    void
    add_node(const std::string& name, const std::string& version, const std::string& raft_id = {}) {
        auto node = test_node(name);
        node.version = version;
        node.raft_id = raft_id;
        create(node_path(name), encode(node));
        ASSERT_TRUE(await([&] { return catalog.find_node(name) != nullptr; }));
        everything.nodes.push_back({nullptr, catalog.find_node(name)});
    }
    void SetUp() override {
        catalog.start();
        catalog.set_connected(true);
        everything.synced = everything.connected = true;
        add_node("a", "0.3.0");
    }

    const JobRequest restart{job_for({}), {{"all"}}};
    bool is_guarded = true;
    catalog::Catalog catalog{client};
    catalog::Publication everything;
    std::list<JobEngine> servers;
};

TEST_F(JobEngineTest, a_job_reaches_its_host_through_the_master) {
    auto& server = start_server();
    TaskReceiver receiver(client, {"a", [] { return true; }, [] { return coord::Fallible(); }});
    receiver.add("command", handler);
    receiver.offer("command", {{.name = "restart"}});
    receiver.start();
    handler.is_quick = true;
    ASSERT_TRUE(await([&] { return read(offers_path("a")) == offering_restart(); }));
    const auto answer = run(server.submit(restart));
    EXPECT_EQ(task_of("a").state, TaskState::waiting);

    server.begin(coord::Zxid{1});

    EXPECT_TRUE(await([&] { return state_of_job(answer.number) == JobState::done; }));
    EXPECT_EQ(run(server.cancel(answer.number, "root", {})).refusal, Refusal::conflict);
    EXPECT_EQ(run(server.cancel(9, "root", {})).refusal, Refusal::missing);
    server.stop();
}

TEST_F(JobEngineTest, of_two_exclusive_jobs_at_once_one_is_accepted) {
    auto exclusive = restart;
    exclusive.is_exclusive = true;
    std::multiset<Refusal> refusals;
    const auto submit = [&](JobEngine& server) -> coord::Task<void> {
        refusals.insert((co_await server.submit(exclusive)).refusal);
    };

    for (int i = 0; i < 2; ++i) coord::spawn(io, "place", submit(start_server()));

    ASSERT_TRUE(await([&] { return refusals.size() == 2; }));
    EXPECT_EQ(refusals, (std::multiset{Refusal::none, Refusal::conflict}));
    EXPECT_EQ(run(servers.front().submit(restart)).number, 2U);
}

TEST_F(JobEngineTest, a_dry_run_writes_nothing) {
    auto dry = restart;
    dry.targets.is_dry_run = true;

    const auto answer = run(start_server().submit(dry));

    EXPECT_EQ(answer.job.hosts, std::vector<std::string>{"a"});
    EXPECT_EQ(read(job_path(1)), "(none)");
}

TEST_F(JobEngineTest, a_dry_run_refuses_the_parameters_that_a_host_would_refuse) {
    auto& server = start_server();
    TaskReceiver receiver(client, {"a", [] { return true; }, [] { return coord::Fallible(); }});
    receiver.offer("command", {{.name = "restart", .params = {{"unit", "[a-z]+"}}}});
    receiver.start();
    ASSERT_TRUE(await([&] { return read(offers_path("a")) != "(none)"; }));
    const auto refusal_of = [&](Params params) {
        auto dry = restart;
        dry.targets.is_dry_run = true;
        dry.job.params = std::move(params);
        return run(server.submit(dry)).refusal;
    };

    EXPECT_EQ(refusal_of({{"unit", "web"}}), Refusal::none);
    EXPECT_EQ(refusal_of({{"unit", "web 1"}}), Refusal::invalid);
    EXPECT_EQ(refusal_of({{"unit", "web"}, {"other", "x"}}), Refusal::invalid);
    EXPECT_EQ(refusal_of({}), Refusal::invalid);
}

TEST_F(JobEngineTest, jobs_are_off_where_others_could_write_them) {
    EXPECT_FALSE(start_server().check_enabled().failed());
    EXPECT_TRUE(start_server(false).check_enabled().failed());
    is_guarded = false;
    EXPECT_EQ(run(start_server().submit(restart)).refusal, Refusal::off);
    is_guarded = true;

    add_node("old", "0.1.0", "00000000000000aa");

    EXPECT_EQ(run(start_server().submit(restart)).refusal, Refusal::off);
}

}  // namespace
}  // namespace agent::jobs
