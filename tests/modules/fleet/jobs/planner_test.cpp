#include "modules/fleet/jobs/planner.hpp"

#include "coord/proto/zxid_jump.hpp"
#include "tests/modules/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using std::chrono::seconds;

class JobPlanner : public testing::Test {
protected:
    void submit(const Job& job, Number number = 1) {
        for (const auto& host : job.hosts) tree.put(offers_path(host), offering_restart());
        tree.put(job_path(number), encode(job));
    }
    std::vector<Transaction> plan() {
        for (; told < tree.history.size(); ++told) tree.tell(index, told);
        const auto find = [this](const auto& host) {
            return presence.contains(host) ? presence[host] : Presence::there;
        };
        return planner.plan(
            {index, find, now, tree.now_ms, [](const auto& host) { return host == "forgotten"; }});
    }
    // Returns the state of each host of the first job: "done ordered waiting".
    std::string settle() {
        for (auto next = plan(); !next.empty(); next = plan())
            for (const auto& ops : next) EXPECT_TRUE(tree.commit(ops));
        std::string states;
        if (const auto* entry = index.find(1))
            for (const auto& host : entry->job->value.hosts)
                (states += states.empty() ? "" : " ") += word(entry->state_of(host));
        return states;
    }
    void report(const std::string& host, TaskState state, bool is_down = false) {
        auto task = tree.task(host, 1).value();
        task.state = state;
        task.is_down = is_down;
        tree.put(task_path(host, 1), encode(task));
    }
    void cancel() {
        auto job = tree.job(1);
        job.cancelled_by = "root";
        tree.put(job_path(1), encode(job));
    }
    Job in_two_steps(std::uint32_t batch) {
        auto job = job_for({"a", "b"}, batch);
        job.steps = {"stage", "activate"};
        job.decision = {{"/version", "7"}};
        tree.put("/version", "6");
        return job;
    }

    ModelTree tree;
    JobIndex index;
    std::size_t told = 0;
    Planner planner{5, tree.now_ms};
    std::map<std::string, Presence> presence;
    std::chrono::steady_clock::time_point now;
};

TEST_F(JobPlanner, a_host_of_a_batch_starts_at_the_gate_and_knows_if_it_is_the_last) {
    submit(job_for({"a", "b"}, 1));
    settle();
    EXPECT_TRUE(tree.task("a", 1)->waits);
    EXPECT_FALSE(tree.task("a", 1)->is_last);

    report("a", TaskState::done);
    settle();
    EXPECT_TRUE(tree.task("b", 1)->is_last);
}

TEST_F(JobPlanner, a_host_begins_when_another_has_ended) {
    submit(job_for({"a", "b", "c"}, 2));
    EXPECT_EQ(settle(), "ordered ordered waiting");

    report("a", TaskState::recovering);
    EXPECT_EQ(settle(), "recovering ordered waiting");
    report("a", TaskState::done);
    EXPECT_EQ(settle(), "done ordered ordered");
    report("b", TaskState::done);
    report("c", TaskState::done);
    settle();

    EXPECT_EQ(tree.job(1).state, JobState::done);
}

TEST_F(JobPlanner, a_failure_stops_the_rest_only_if_the_job_says_so) {
    auto job = job_for({"a", "b", "c"}, 1);
    submit(job);
    settle();
    report("a", TaskState::failed);
    EXPECT_EQ(settle(), "failed ordered waiting");

    job.stops_on_failure = true;
    submit(job);

    EXPECT_EQ(settle(), "failed skipped skipped");
    EXPECT_EQ(tree.job(1).state, JobState::failed);
}

TEST_F(JobPlanner, a_host_whose_services_stay_down_keeps_its_place_in_the_batch) {
    submit(job_for({"a", "b", "c", "d"}, 2));
    settle();

    report("a", TaskState::failed, true);
    EXPECT_EQ(settle(), "failed ordered waiting waiting");
    report("b", TaskState::unknown);

    EXPECT_EQ(settle(), "failed unknown skipped skipped");
}

TEST_F(JobPlanner, the_hosts_of_a_small_service_do_not_act_together) {
    auto job = job_for({"a", "b", "c"}, 2);
    job.groups = {{0, 1}};
    submit(job);
    EXPECT_EQ(settle(), "ordered waiting ordered");

    report("a", TaskState::failed, true);
    report("c", TaskState::done);

    EXPECT_EQ(settle(), "failed skipped done");
}

TEST_F(JobPlanner, hosts_that_cannot_act_say_so_in_their_states) {
    submit(job_for({"a", "b", "c"}));
    tree.commit({coord::RemoveOp{offers_path("c")}});
    presence = {{"a", Presence::away}, {"b", Presence::earlier_release}};

    EXPECT_EQ(settle(), "lost refused refused");
    EXPECT_EQ(tree.job(1).state, JobState::failed);
}

TEST_F(JobPlanner, silence_before_the_claim_is_lost_and_after_it_unknown) {
    submit(job_for({"a", "b", "c", "d"}));
    settle();
    for (const auto* host : {"b", "c", "d"}) report(host, TaskState::running);
    auto rebooting = tree.task("c", 1).value();
    rebooting.patience_ms = 60'000;
    tree.put(task_path("c", 1), encode(rebooting));
    presence = {{"b", Presence::away}, {"c", Presence::away}};
    EXPECT_EQ(settle(), "ordered running running running");

    now += claim_patience;
    EXPECT_EQ(settle(), "lost unknown running running");
    now += seconds(60);
    EXPECT_EQ(settle(), "lost unknown unknown running");
}

TEST_F(JobPlanner, a_claim_wins_over_a_later_withdrawal) {
    submit(job_for({"a"}));
    settle();
    cancel();
    const auto withdrawal = plan();

    report("a", TaskState::running);

    EXPECT_FALSE(tree.commit(withdrawal.at(0)));
    EXPECT_EQ(settle(), "running");
    EXPECT_TRUE(tree.task("a", 1)->is_cancelled);
    report("a", TaskState::cancelled);
    settle();
    EXPECT_EQ(tree.job(1).state, JobState::cancelled);
}

TEST_F(JobPlanner, no_task_is_given_after_a_cancellation) {
    submit(job_for({"a"}));
    const auto giving = plan();

    cancel();

    EXPECT_FALSE(tree.commit(giving.at(0)));
    EXPECT_EQ(settle(), "skipped");
}

TEST_F(JobPlanner, the_last_step_begins_with_the_decision_when_all_have_agreed) {
    submit(in_two_steps(1));
    EXPECT_EQ(settle(), "ordered ordered");
    report("a", TaskState::done);
    settle();
    EXPECT_EQ(tree.znodes["/version"].data, "6");

    report("b", TaskState::done);
    EXPECT_EQ(settle(), "ordered waiting");
    EXPECT_EQ(tree.task("a", 1)->step, "activate");
    EXPECT_EQ(tree.znodes["/version"].data, "7");
}

TEST_F(JobPlanner, one_no_ends_a_vote) {
    submit(in_two_steps(0));
    settle();

    report("b", TaskState::refused);

    EXPECT_EQ(settle(), "skipped refused");
    EXPECT_EQ(tree.znodes["/version"].stat.version, 0);
}

TEST_F(JobPlanner, a_job_from_long_before_the_master_is_not_continued) {
    submit(job_for({"a"}));

    planner = Planner(6, tree.now_ms + 601'000);

    EXPECT_EQ(settle(), "skipped");
}

TEST_F(JobPlanner, a_master_whose_clock_is_ahead_continues_the_jobs_of_its_term) {
    planner = Planner(6, tree.now_ms + 3'600'000);
    tree.zxid = coord::Zxid{7};

    submit(job_for({"a", "b"}, 1));
    settle();
    report("a", TaskState::done);

    EXPECT_EQ(settle(), "done ordered");
}

TEST_F(JobPlanner, a_job_from_before_a_restore_is_not_continued_however_young_it_is) {
    submit(job_for({"a", "b", "c"}, 2));
    settle();
    report("a", TaskState::running);

    planner = Planner(coord::zxid_jump + 6, tree.now_ms);
    tree.zxid = coord::Zxid{coord::zxid_jump + 7};
    report("a", TaskState::done);

    EXPECT_EQ(settle(), "done skipped skipped");
    EXPECT_EQ(tree.job(1).state, JobState::failed);
}

TEST_F(JobPlanner, the_offers_of_a_forgotten_host_go_after_an_hour) {
    for (const auto* host : {"a", "forgotten"}) tree.put(offers_path(host), offering_restart());
    settle();
    EXPECT_EQ(index.offers().size(), 2U);

    now += sweep_every;
    settle();

    EXPECT_EQ(index.offers().size(), 1U);
    EXPECT_TRUE(index.offers().contains("a"));
}

TEST_F(JobPlanner, old_jobs_go_with_their_tasks_but_the_newest_stays) {
    presence = {{"a", Presence::away}};
    for (Number number = 1; number <= jobs_kept + 2; ++number) submit(job_for({"a"}), number);
    settle();
    EXPECT_EQ(index.jobs().begin()->first, 3U);

    tree.now_ms += std::chrono::milliseconds(job_kept_for).count() + 1;
    settle();

    EXPECT_EQ(tree.znodes.size(), 3U);  // the host's folder, one job and one task
    EXPECT_NE(index.find(jobs_kept + 2), nullptr);
}

}  // namespace
}  // namespace agent::jobs
