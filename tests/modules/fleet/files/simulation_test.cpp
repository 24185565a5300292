// Pushes under faults, from seeds: the real planner, rollout and staging folder, with models of the tree and
// of the agents around them. Masters are replaced while their writes are on the way. Hosts are cut
// off, paused, and killed between any two changes on their disks. Checks and reloads fail.

#include "modules/fleet/files/rollout.hpp"
#include "tests/modules/fleet/files/on_disk.hpp"
#include "tests/modules/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <random>
#include <set>
#include <unistd.h>

namespace agent::files {
namespace {

using jobs::TaskState;

Files simulated_files(std::uint32_t number) {
    return files_with(number == 0 ? "old" : "v" + std::to_string(number));
}

class PushWorld {
public:
    PushWorld(std::uint64_t seed, std::map<std::string, int>& tally)
        : random_(seed), tally_(tally) {
        for (const auto* name : {"a", "b", "c", "d"}) {
            hosts_[name].name = name;
            tree_.put(jobs::offers_path(name), encode(jobs::Offers{{{job_kind, "web"}}}));
        }
        tree_.put(decision_path("web"), encode(Decision()));
        elect();
    }

    void run() {
        constexpr std::size_t pushes = 4;
        for (int step = 0; history_.pushes.size() < pushes || is_pushing(); ++step) {
            ASSERT_LT(step, 50'000) << "a push does not end";
            if (testing::Test::HasFailure()) return;
            now_ += std::chrono::milliseconds(pick(300));
            if (pick(12) == 0) inject_fault();
            if (pick(10) == 0) is_pushing() ? end_push() : begin_push();
            pick(2) == 0 ? step_master(masters_[pick(masters_.size())]) : step_host(pick_host());
        }
        is_healed_ = true;
        for (auto& [name, host] : hosts_) {
            host.link = Link::there;
            for (int step = 0; step < 12; ++step) step_host(host);
            const auto decided = decided_for(decision(), name);
            EXPECT_EQ(host.paths.shown(), contents_of(simulated_files(decided.number))) << name;
            EXPECT_EQ(host.loaded, decided.number) << name << " has missed a reload";
        }
    }

private:
    struct Master {
        std::int32_t fence;
        jobs::Planner planner{fence, 0};
        jobs::JobIndex index = jobs::JobIndex();
        std::size_t told = 0;
        std::vector<jobs::Transaction> in_flight = {};
    };
    enum class Link { there, cut, paused };  // A host that is cut off still works on its disk.
    enum class Phase { idle, vote, read_decision, activate, reload, report };
    struct Host {
        std::string name;
        RealPaths paths;
        Link link = Link::there;
        Phase phase = Phase::idle;
        Label label;            // that it works on
        jobs::Number task = 0;  // 0: it catches up by itself
        TaskState result{};
        std::uint32_t loaded = 0;  // the version that its program has read
    };
    struct Killed {};

    std::size_t pick(std::size_t count) { return random_() % count; }
    bool happens(std::size_t one_in) { return !is_healed_ && pick(one_in) == 0; }
    Host& pick_host() {
        return std::next(hosts_.begin(), static_cast<long>(pick(hosts_.size())))->second;
    }
    [[nodiscard]] Decision decision() const {
        return decode_decision(tree_.znodes.at(decision_path("web")).data).value.value();
    }

    void inject_fault() {
        const auto fault = pick(20);
        if (fault < 4) elect();
        if (fault == 4) pick_host().link = Link::cut;
        if (fault == 5) pick_host().link = Link::paused;
        if (fault == 6) now_ += jobs::claim_patience;
        if (fault > 10) pick_host().link = Link::there;
    }

    // ---- servers, as VersionStore and Dispatcher

    [[nodiscard]] bool is_pushing() const {
        return !history_.pushes.empty() && history_.pushes.back().outcome == Outcome::running;
    }

    void begin_push() {
        std::vector<std::string> present;
        for (const auto& [name, host] : hosts_)
            if (host.link == Link::there && pick(8) != 0) present.push_back(name);
        if (present.empty()) return;
        const auto number = history_.last_number + 1;
        add_push(
            history_,
            decision(),
            {.label = label_of(number, simulated_files(number)), .on = pick(4) == 0 ? "some" : ""});
        auto job = make_job("web", history_, decision(), false);
        job.id = "0a1b2c3d";
        job.hosts = std::move(present);
        job.batch = static_cast<std::uint32_t>(pick(3));
        job.stops_on_failure = job.batch > 0;
        tree_.put(jobs::job_path(number), encode(job));
    }

    void end_push() {
        const auto number = history_.last_number;
        const auto job = tree_.job(number);
        if (job.state == jobs::JobState::running) return;
        std::map<std::string, jobs::HostTask> tasks;
        for (const auto& host : job.hosts)
            if (const auto task = tree_.task(host, number)) tasks[host] = *task;
        auto decided = decision();
        conclude(history_, decided, job, tasks);
        tree_.put(decision_path("web"), encode(decided));
        const auto outcome = history_.pushes.back().outcome;
        ++tally_[std::string(jobs::word(outcome))];
        if (outcome == Outcome::activated && job.state != jobs::JobState::done) ++tally_["partly"];
        if (outcome == Outcome::refused) refused_.insert(number);
        EXPECT_FALSE(outcome == Outcome::refused && activated_.contains(number));
    }

    void elect() {
        tree_.put("/fence", "");
        if (masters_.size() > 1) masters_.pop_front();
        masters_.push_back({tree_.znodes["/fence"].stat.version});
    }

    void step_master(Master& master) {
        if (master.in_flight.empty()) {
            for (; master.told < tree_.history.size(); ++master.told) {
                const auto& path = tree_.history[master.told];
                if (path.starts_with(jobs::jobs_root) || path.starts_with(jobs::tasks_root))
                    tree_.tell(master.index, master.told);
            }
            const auto find = [this](const auto& host) {
                return hosts_[host].link == Link::there ? jobs::Presence::there
                                                        : jobs::Presence::away;
            };
            master.in_flight = master.planner.plan({master.index, find, now_, 0});
            return;
        }
        auto ops = std::move(master.in_flight.back());
        master.in_flight.pop_back();
        ops.emplace_back(coord::CheckOp{"/fence", master.fence});
        const bool is_newest = master.fence == masters_.back().fence;
        const bool is_committed = tree_.commit(ops);
        EXPECT_TRUE(is_newest || !is_committed);
        if (!is_newest) ++tally_["fenced"];
    }

    // ---- hosts, as TaskReceiver, Keeper and install()

    void step_host(Host& host) {
        const bool needs_core = host.phase != Phase::activate && host.phase != Phase::reload;
        if (host.link == Link::paused || (host.link == Link::cut && needs_core)) return;
        StagingFolder staging("web", host.paths.into(), [&] {
            expect_whole(host);
            if (happens(150)) throw Killed();
        });
        try {
            host.phase = work(host, staging);
        } catch (const Killed&) {
            ++tally_["killed"];
            host.phase = Phase::idle;
            if (pick(2) == 0) host.link = Link::cut;
        }
    }

    Phase work(Host& host, StagingFolder& staging) {
        switch (host.phase) {
            case Phase::idle: return find_work(host, staging);
            case Phase::vote: return vote(host, staging);
            case Phase::read_decision:
                host.result = TaskState::failed;
                return may_activate(decision(), host.name, host.label) ? Phase::activate
                                                                       : Phase::report;
            case Phase::activate: return activate(host, staging);
            case Phase::reload: return reload(host, staging);
            case Phase::report: break;
        }
        if (auto task = tree_.task(host.name, host.task)) {
            task->state = host.result;
            tree_.put(jobs::task_path(host.name, host.task), encode(*task));
        }
        return Phase::idle;
    }

    Phase find_work(Host& host, StagingFolder& staging) {
        for (host.task = history_.last_number; host.task > 0; --host.task) {
            auto task = tree_.task(host.name, host.task);
            if (!task || (task->state != TaskState::ordered && task->state != TaskState::running))
                continue;
            task->state = TaskState::running;
            tree_.put(jobs::task_path(host.name, host.task), encode(*task));
            host.label = label_in(task->params).value();
            return task->step == stage_step ? Phase::vote : Phase::read_decision;
        }
        const auto catch_up = plan_catch_up(decision(), host.name, staging.look().value, false);
        if (!catch_up.take) return Phase::idle;
        ++tally_["caught up"];
        host.label = *catch_up.take;
        return Phase::activate;
    }

    static void stage(StagingFolder& staging, const Label& label) {
        const auto files = simulated_files(label.number);
        EXPECT_FALSE(
            staging.seal(staging.stage(label, files).value.value(), label, files).failed());
    }

    Phase vote(Host& host, StagingFolder& staging) {
        host.result = happens(25) ? TaskState::refused : TaskState::done;
        if (host.result == TaskState::refused) refused_.insert(host.label.number);
        if (host.result == TaskState::done) stage(staging, host.label);
        if (host.result == TaskState::done) votes_[host.label.number].insert(host.name);
        return Phase::report;
    }

    Phase activate(Host& host, StagingFolder& staging) {
        const auto number = host.label.number;
        const auto installed = staging.look().value.value();
        if (installed.label == host.label && !installed.has_links) return Phase::reload;
        EXPECT_FALSE(refused_.contains(number)) << host.name << " activates what was refused";
        if (number != 0) {
            for (const auto& voter : tree_.job(number).hosts)
                EXPECT_TRUE(votes_[number].contains(voter)) << voter << " has not said yes";
        }
        activated_.insert(number);
        if (staging.find_sealed(host.label).empty()) stage(staging, host.label);
        EXPECT_EQ(staging.activate(staging.find_sealed(host.label)).error, "");
        return Phase::reload;
    }

    Phase reload(Host& host, StagingFolder& staging) {
        host.result = happens(15) ? TaskState::failed : TaskState::done;
        if (host.result == TaskState::failed) {
            EXPECT_FALSE(staging.restore().failed());
        }
        host.loaded = expect_whole(host);
        EXPECT_FALSE(staging.approve().failed());
        return Phase::report;
    }

    // Returns the version that the host's paths show.
    static std::uint32_t expect_whole(const Host& host) {
        const auto text = read_text(host.paths.etc / "main.conf");
        EXPECT_TRUE(host.paths.show(text)) << host.name << " has half a version";
        return text.starts_with('v') ? static_cast<std::uint32_t>(std::stoul(text.substr(1))) : 0;
    }

    std::mt19937_64 random_;
    std::map<std::string, int>& tally_;
    jobs::ModelTree tree_;
    History history_;             // Jobs have the numbers of their versions.
    std::deque<Master> masters_;  // the last is the newest
    std::map<std::string, Host> hosts_;
    std::chrono::steady_clock::time_point now_;
    std::map<std::uint32_t, std::set<std::string>> votes_;  // by version
    std::set<std::uint32_t> refused_, activated_;
    bool is_healed_ = false;
};

// FILES_SEEDS=10000 runs more.
TEST(FilesSimulation, no_host_has_half_a_version_or_one_that_was_refused_and_all_end_as_decided) {
    const auto* const wanted = std::getenv("FILES_SEEDS");
    // In memory, a seed takes 50 ms instead of 700.
    const bool is_moved = std::getenv("TMPDIR") == nullptr && ::access("/dev/shm", W_OK) == 0;
    if (is_moved) ::setenv("TMPDIR", "/dev/shm", 1);
    std::map<std::string, int> tally;
    for (std::uint64_t seed = 1;
         seed <= (wanted == nullptr ? 60 : std::stoul(wanted)) && !HasFailure();
         ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        PushWorld(seed, tally).run();
    }
    if (is_moved) ::unsetenv("TMPDIR");

    for (const auto* happened :
         {"activated", "refused", "withdrawn", "partly", "fenced", "killed", "caught up"})
        EXPECT_GT(tally[happened], 0) << happened;
}

}  // namespace
}  // namespace agent::files
