// Jobs under faults, from seeds: the real planner and index, with models of the tree and of the
// hosts. Masters are paused, replaced and cut off, ledgers lag, and hosts die and come back.

#include "tests/modules/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace agent::jobs {
namespace {

class JobWorld {
public:
    JobWorld(std::uint64_t seed, std::map<std::string, int>& tally) : random_(seed), tally_(tally) {
        auto job = job_for({"a", "b", "c", "d", "e", "f"}, static_cast<std::uint32_t>(pick(4)));
        if (pick(2) == 0) job.steps = {"stage", "activate"};
        job.stops_on_failure = pick(2) == 0;
        if (job.batch > 1) job.groups = {{0, 1}};
        for (const auto& host : job.hosts) tree_.put(offers_path(host), offering_restart());
        tree_.put("/fence", "0");
        tree_.put(job_path(1), encode(job));
        elect();
    }

    void run() {
        constexpr int faulty_steps = 300;
        for (int step = 0; tree_.job(1).state == JobState::running && !testing::Test::HasFailure();
             ++step) {
            ASSERT_LT(step, 20'000) << "the job does not end";
            if (step < faulty_steps && pick(10) == 0) inject_fault();
            if (step == faulty_steps) away_.clear();
            now_ += std::chrono::milliseconds(pick(300));
            pick(2) == 0 ? step_master(masters_[pick(masters_.size())]) : step_host(pick_host());
            check();
        }
        ++tally_[std::string(word(tree_.job(1).state))];
        for (const auto& host : tree_.job(1).hosts) check_result(host);
    }

private:
    // As in Dispatcher: a master catches up after its own writes, and each of them checks its fence.
    struct Master {
        std::int64_t fence;
        std::int32_t version;
        Planner planner{fence, 0};
        JobIndex index = JobIndex();
        std::size_t told = 0;
        std::size_t must_know = 0;
        std::vector<Transaction> in_flight = {};
    };

    std::size_t pick(std::size_t count) { return random_() % count; }
    std::string pick_host() { return {static_cast<char>('a' + pick(6))}; }

    void elect() {
        tree_.put("/fence", "");
        const auto version = tree_.znodes["/fence"].stat.version;
        if (masters_.size() > 1) masters_.pop_front();
        masters_.push_back(
            {.fence = version, .version = version, .must_know = tree_.history.size()});
    }

    void inject_fault() {
        const auto fault = pick(40);
        if (fault < 10) elect();
        if (fault >= 10 && fault < 14) away_.insert(pick_host());
        if (fault >= 14 && fault < 37) away_.erase(pick_host());
        if (fault == 37) now_ += claim_patience;
        if (auto job = tree_.job(1); fault == 38) {
            job.cancelled_by = "root";
            tree_.put(job_path(1), encode(job));
        }
    }

    void step_master(Master& master) {
        if (!master.in_flight.empty()) {
            std::swap(master.in_flight.back(), master.in_flight[pick(master.in_flight.size())]);
            auto ops = std::move(master.in_flight.back());
            master.in_flight.pop_back();
            ops.emplace_back(coord::CheckOp{"/fence", master.version});
            const bool is_newest = master.fence == masters_.back().fence;
            const bool is_committed = pick(20) != 0 && tree_.commit(ops);
            EXPECT_TRUE(is_newest || !is_committed);
            if (!is_committed) ++tally_[is_newest ? "conflict" : "fenced"];
            master.must_know = tree_.history.size();
            return;
        }
        const auto until =
            std::max(master.must_know, master.told + pick(tree_.history.size() - master.told + 1));
        for (; master.told < until; ++master.told) tree_.tell(master.index, master.told);
        const auto find = [this](const auto& host) {
            return away_.contains(host) ? Presence::away : Presence::there;
        };
        master.in_flight = master.planner.plan({master.index, find, now_, 0});
    }

    // As in TaskReporter: a host claims the version that it has read some time before.
    void step_host(const std::string& host) {
        const auto path = task_path(host, 1);
        auto task = tree_.task(host, 1);
        if (away_.contains(host) || !task) return;
        if (auto seen = seen_.extract(host)) return claim(host, seen.mapped());
        if (task->state == TaskState::ordered) seen_[host] = tree_.znodes[path];
        if (acting_.erase(host) == 0) return;
        task->state = pick(12) == 0 ? TaskState::failed : TaskState::done;
        task->is_down = task->state == TaskState::failed && pick(2) == 0;
        if (task->is_down) down_.insert(host);
        if (task->state == TaskState::done) succeeded_.insert({host, task->step});
        tree_.put(path, encode(*task));
    }

    void claim(const std::string& host, const coord::CachedZnode& seen) {
        auto task = decode_task(seen.data).value.value();
        task.state = TaskState::running;
        if (!tree_.commit({coord::SetDataOp{seen.path, encode(task), seen.stat.version}})) {
            ++tally_["withdrawn"];
            return;
        }
        EXPECT_TRUE(begun_.insert({host, task.step}).second) << host << " acts twice";
        acting_.insert(host);
        if (task.step != "activate") return;
        for (const auto& other : tree_.job(1).hosts)
            EXPECT_TRUE(succeeded_.contains({other, "stage"})) << other;
    }

    void check() const {
        const auto job = tree_.job(1);
        if (job.step + 1 != job.steps.size() || job.batch == 0) return;
        auto out = down_;
        out.insert(acting_.begin(), acting_.end());
        EXPECT_LE(out.size(), job.batch);
        EXPECT_FALSE(!job.groups.empty() && out.contains("a") && out.contains("b"));
    }

    void check_result(const std::string& host) {
        const auto job = tree_.job(1);
        const auto task = tree_.task(host, 1).value_or(HostTask{.state = TaskState::skipped});
        ++tally_["task " + std::string(word(task.state))];
        const bool never_began = task.state == TaskState::lost || task.state == TaskState::skipped;
        EXPECT_NE(begun_.contains({host, task.step}), never_began) << host;
        EXPECT_TRUE(job.state != JobState::done || succeeded_.contains({host, job.steps.back()}))
            << host;
    }

    std::mt19937_64 random_;
    std::map<std::string, int>& tally_;
    ModelTree tree_;
    std::deque<Master> masters_;  // the last is the newest
    std::chrono::steady_clock::time_point now_;
    std::set<std::string> away_, acting_, down_;
    std::map<std::string, coord::CachedZnode> seen_;
    std::set<std::pair<std::string, std::string>> begun_, succeeded_;  // hosts and steps
};

TEST(JobSimulation, no_host_acts_twice_or_outside_its_batch_or_for_an_earlier_master) {
    std::map<std::string, int> tally;
    for (std::uint64_t seed = 1; seed <= 1000 && !HasFailure(); ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        JobWorld(seed, tally).run();
    }

    for (const auto* happened : {"done",
                                 "failed",
                                 "cancelled",
                                 "fenced",
                                 "conflict",
                                 "withdrawn",
                                 "task lost",
                                 "task unknown",
                                 "task skipped"})
        EXPECT_GT(tally[happened], 0) << happened;
}

}  // namespace
}  // namespace agent::jobs
