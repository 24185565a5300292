#include "modules/fleet/jobs/planner.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/short_duration.hpp"
#include "coord/proto/zxid_jump.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>

namespace agent::jobs {
namespace {

constexpr std::chrono::hours absence_max{25};

bool is_failure(TaskState state) {
    return is_over(state) && state != TaskState::done && state != TaskState::skipped;
}

// Removes the tasks first, so that none is left without its job.
void remove_job(Number number, const JobEntry& entry, std::vector<Transaction>& plan) {
    for (const auto& [host, task] : entry.tasks) {
        if (plan.size() >= transactions_max) return;
        plan.push_back({coord::RemoveOp{task_path(host, number)}});
    }
    if (entry.tasks.empty()) plan.push_back({coord::RemoveOp{job_path(number)}});
}

// The newest job stays, because the next number follows from it.
void remove_old(const Situation& situation, std::vector<Transaction>& plan) {
    std::size_t jobs_seen = 0;
    std::size_t tasks = 0;
    for (const auto& [number, entry] : boost::adaptors::reverse(situation.index.jobs())) {
        if (!entry.job) {
            remove_job(number, entry, plan);
            continue;
        }
        ++jobs_seen;
        tasks += entry.tasks.size();
        const std::chrono::milliseconds age(situation.now_ms - entry.job->changed_ms);
        const bool is_old = jobs_seen > jobs_kept || tasks > tasks_kept || age > job_kept_for;
        if (is_old && jobs_seen > 1 && !entry.is_running()) remove_job(number, entry, plan);
    }
}

}  // namespace

// Plans the present step of one running job.
class Planner::Step {
public:
    Step(const Planner& planner, const Situation& situation, Number number, const JobEntry& entry)
        : planner_(planner),
          situation_(situation),
          number_(number),
          entry_(entry),
          job_(entry.job->value),
          is_last_(job_.step + 1 == job_.steps.size()),
          batch_(is_last_ && job_.batch > 0 ? job_.batch : job_.hosts.size()),
          is_occupied_(job_.hosts.size()) {
        count();
    }

    void plan(std::vector<Transaction>& to, Silences& silent) {
        auto why = why_stop();
        const auto before = to.size();
        for (const auto& [host, task] : active_) {
            auto changed = look_after(*host, *task, !why.empty(), silent);
            if (changed && to.size() < transactions_max)
                to.push_back(checked({coord::SetDataOp{
                    task_path(*host, number_), encode(std::move(*changed)), task->version}}));
        }
        const bool has_given = why.empty() && give_tasks(to);
        if (has_given || !active_.empty() || to.size() != before) return;
        if (why.empty() && !waiting_.empty())
            why = "stopped, to keep the services of the other hosts available: " + stuck_;
        to.push_back(conclude(why.empty() ? failures() : why));
    }

private:
    void count() {
        for (std::size_t place = 0; place < job_.hosts.size(); ++place) {
            const auto& host = job_.hosts[place];
            const auto* task = entry_.find_task(host);
            if (task == nullptr) {
                waiting_.push_back(place);
                continue;
            }
            const auto state = task->value.state;
            last_change_ = std::max(last_change_, {task->changed_zxid, task->changed_ms});
            if (!is_over(state)) active_.emplace_back(&host, task);
            if (state == TaskState::skipped) ++skipped_;
            if (is_failure(state) && failed_++ == 0) first_failure_ = describe(host, task->value);
            const bool is_stuck =
                is_over(state) && (task->value.is_down || state == TaskState::unknown);
            if (is_stuck && stuck_.empty()) stuck_ = describe(host, task->value);
            if (is_stuck || !is_over(state)) occupy(place);
        }
    }

    void occupy(std::size_t place) {
        is_occupied_[place] = true;
        ++occupied_;
    }

    static std::string describe(const std::string& host, const HostTask& task) {
        return host + ": " + std::string(word(task.state)) +
               (task.why.empty() ? "" : ", " + task.why);
    }

    [[nodiscard]] std::string failures() const {
        if (failed_ == 0) return skipped_ == 0 ? "" : "some hosts were skipped";
        if (failed_ == 1) return first_failure_;
        return first_failure_ + "; and " + std::to_string(failed_ - 1) + " more";
    }

    // Empty if further hosts may begin.
    [[nodiscard]] std::string why_stop() const {
        if (!job_.cancelled_by.empty()) return "cancelled by " + job_.cancelled_by;
        if (failed_ > 0 && (job_.stops_on_failure || !is_last_)) return failures();
        const auto fence = static_cast<coord::Zxid>(planner_.fence_);
        if (coord::count_restores(entry_.job->created_zxid) < coord::count_restores(fence))
            return not_continued_after_restore;
        // Only the time of day can measure an outage. Servers' clocks may differ, so it does not
        // judge a job that has made progress under this master.
        const auto [zxid, changed_ms] = last_change_;
        const std::chrono::milliseconds rest(planner_.since_ms_ - changed_ms);
        if (zxid < fence && rest > rest_max && active_.empty() && !waiting_.empty())
            return "not continued after more than " + net::short_duration(rest_max) +
                   " without a master";
        return {};
    }

    // Returns the task as it must be now; nothing if it stays.
    std::optional<HostTask> look_after(const std::string& host,
                                       const Stored<HostTask>& stored,
                                       bool stops,
                                       Silences& silent) {
        const auto& task = stored.value;
        const auto ended = [&task](TaskState state, std::string why) {
            auto changed = task;
            changed.state = state;
            changed.why = std::move(why);
            return changed;
        };
        const bool is_there = situation_.find_host(host) == Presence::there;
        if (task.state == TaskState::ordered) {
            if (stops) return ended(TaskState::skipped, {});
            if (!is_there) return ended(TaskState::lost, "its agent is gone");
            if (silence_of(host, stored, silent) < claim_patience) return std::nullopt;
            return ended(TaskState::lost,
                         "it did not take the job within " + net::short_duration(claim_patience));
        }
        if (!job_.cancelled_by.empty() && !task.is_cancelled) {
            auto changed = task;
            changed.is_cancelled = true;
            return changed;
        }
        if (is_there) return std::nullopt;
        const std::chrono::milliseconds asked(task.is_cancelled ? 0 : task.patience_ms);
        const auto patience = std::min<std::chrono::milliseconds>(asked, absence_max);
        if (silence_of(host, stored, silent) < absence_patience + patience) return std::nullopt;
        return ended(TaskState::unknown, "its agent disconnected, and has not reported a result");
    }

    std::chrono::steady_clock::duration
    silence_of(const std::string& host, const Stored<HostTask>& task, Silences& silent) const {
        const auto known = planner_.silent_.find({number_, host});
        const bool is_same =
            known != planner_.silent_.end() && known->second.version == task.version;
        const auto since = is_same ? known->second.since : situation_.now;
        silent[{number_, host}] = {task.version, since};
        return situation_.now - since;
    }

    // Returns whether a host gets its task, now or in the next plan.
    bool give_tasks(std::vector<Transaction>& to) {
        std::size_t given = 0;
        for (const auto place : waiting_) {
            if (occupied_ >= batch_) break;
            if (is_last_ && completes_group(place)) continue;
            if (to.size() >= transactions_max) return true;
            to.push_back(checked(give(job_.hosts[place], ++given == waiting_.size())));
            occupy(place);
        }
        return given > 0;
    }

    [[nodiscard]] bool completes_group(std::size_t place) const {
        const auto acts = [&](auto other) { return other == place || is_occupied_[other]; };
        return std::any_of(job_.groups.begin(), job_.groups.end(), [&](const auto& group) {
            return std::all_of(group.begin(), group.end(), acts) &&
                   std::find(group.begin(), group.end(), place) != group.end();
        });
    }

    [[nodiscard]] HostTask first_task(const std::string& host, bool is_last_host) const {
        HostTask task{job_.id,
                      job_.kind,
                      job_.name,
                      job_.params,
                      job_.steps[job_.step],
                      job_.by,
                      planner_.fence_};
        task.batch = job_.batch;
        task.is_forced = job_.is_forced;
        task.services = job_.services;
        task.waits = is_last_ && job_.batch != 0;
        task.is_last = task.waits && is_last_host;
        if (!task.is_last) task.pause = job_.pause;
        const auto presence = situation_.find_host(host);
        if (presence == Presence::away) {
            task.state = TaskState::lost;
            task.why = "its agent is gone";
        } else if (presence == Presence::earlier_release) {
            task.state = TaskState::refused;
            task.why = "its agent is too old for jobs";
        } else if (!situation_.index.is_offered(host, job_)) {
            task.state = TaskState::refused;
            task.why = "its configuration has no [[" + job_.kind + "]] \"" + job_.name + "\"";
        }
        return task;
    }

    [[nodiscard]] Transaction give(const std::string& host, bool is_last_host) const {
        auto data = encode(first_task(host, is_last_host));
        const auto path = task_path(host, number_);
        const auto earlier = entry_.tasks.find(host);
        if (earlier != entry_.tasks.end())
            return {coord::SetDataOp{path, std::move(data), earlier->second.version}};
        Transaction ops;
        if (!situation_.index.offers().contains(host))
            ops.emplace_back(coord::CreateOp{offers_path(host), {}});
        ops.emplace_back(coord::CreateOp{path, std::move(data)});
        return ops;
    }

    // The job must not have been cancelled or advanced meanwhile.
    [[nodiscard]] Transaction checked(Transaction ops) const {
        ops.emplace_back(coord::CheckOp{job_path(number_), entry_.job->version});
        return ops;
    }

    // Ends the step. `why` is empty if all hosts have done it.
    [[nodiscard]] Transaction conclude(const std::string& why) const {
        auto next = job_;
        std::vector<Write> writes;
        const bool is_whole = waiting_.empty() && skipped_ == 0;
        if (!is_last_ && why.empty()) {
            if (++next.step + 1 == next.steps.size()) writes = job_.decision;
        } else if (is_last_ && is_whole && failed_ == 0) {
            next.state = JobState::done;  // also if it was cancelled too late
        } else {
            next.state = job_.cancelled_by.empty() ? JobState::failed : JobState::cancelled;
            next.why = valid_utf8(why, why_bytes_max);
        }
        Transaction ops{coord::SetDataOp{job_path(number_), encode(next), entry_.job->version}};
        for (auto& [path, data] : writes)
            ops.emplace_back(coord::SetDataOp{std::move(path), std::move(data)});
        return ops;
    }

    const Planner& planner_;
    const Situation& situation_;
    Number number_;
    const JobEntry& entry_;
    const Job& job_;
    bool is_last_;
    std::size_t batch_;

    std::vector<std::size_t> waiting_;  // places in the job's hosts
    std::vector<std::pair<const std::string*, const Stored<HostTask>*>> active_;
    std::vector<bool> is_occupied_;  // by place: the host counts against the batch
    std::size_t occupied_ = 0;
    std::size_t failed_ = 0;
    std::size_t skipped_ = 0;
    std::string first_failure_;
    std::string stuck_;  // the first host that keeps its place after its task
    // Of the job or one of its tasks, with its time of day.
    std::pair<coord::Zxid, std::int64_t> last_change_{entry_.job->changed_zxid,
                                                      entry_.job->changed_ms};
};

// Removes the offers of hosts that two sweeps have found forgotten, once their tasks are gone.
void Planner::remove_forgotten(const Situation& situation, std::vector<Transaction>& plan) {
    if (!situation.is_forgotten || situation.now < next_sweep_) return;
    next_sweep_ = situation.now + sweep_every;
    const auto before = std::exchange(forgotten_, {});
    const auto& jobs = situation.index.jobs();
    for (const auto& entry : situation.index.offers()) {
        const auto& host = entry.first;
        if (!situation.is_forgotten(host)) continue;
        forgotten_.insert(host);
        const auto has_task = [&host](const auto& numbered) {
            return numbered.second.tasks.contains(host);
        };
        if (before.contains(host) && plan.size() < transactions_max &&
            std::none_of(jobs.begin(), jobs.end(), has_task))
            plan.push_back({coord::RemoveOp{offers_path(host)}});
    }
}

std::vector<Transaction> Planner::plan(const Situation& situation) {
    std::vector<Transaction> plan;
    Silences silent;
    for (const auto& [number, entry] : situation.index.jobs())
        if (entry.is_running()) Step(*this, situation, number, entry).plan(plan, silent);
    silent_ = std::move(silent);
    remove_old(situation, plan);
    remove_forgotten(situation, plan);
    return plan;
}

}  // namespace agent::jobs
