#include "modules/fleet/jobs/stuck_jobs.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace agent::jobs {
namespace {

// Returns why a running job does not go on; empty if it does.
std::string find_standstill(const JobEntry& entry, std::chrono::steady_clock::time_point now) {
    std::string why = "no host has a task";
    for (const auto& [host, task] : entry.tasks) {
        if (is_claimed(task.value.state)) return {};
        if (task.value.state == TaskState::ordered) why = host + " has not taken its task";
    }
    return now - entry.seen_at < stuck_after ? "" : why;
}

bool has_stopped_halfway(const JobEntry& entry) {
    const auto& job = entry.job->value;
    if (job.state != JobState::failed || job.step + 1 != job.steps.size()) return false;
    return std::any_of(job.hosts.begin(), job.hosts.end(), [&](const auto& host) {
        const auto* const task = entry.find_task(host);
        return task == nullptr || task->value.state == TaskState::skipped;
    });
}

}  // namespace

Problems find_stuck_jobs(const JobIndex& index,
                         std::chrono::steady_clock::time_point now,
                         std::int64_t now_ms) {
    Problems all;
    std::set<std::pair<std::string_view, std::string_view>> newer;  // kinds and names
    for (const auto& [number, entry] : boost::adaptors::reverse(index.jobs())) {
        if (!entry.job) continue;
        const auto& job = entry.job->value;
        const bool is_newest = newer.emplace(job.kind, job.name).second;
        const auto id = std::to_string(number);
        const auto add = [&](const char* name, Severity severity, const std::string& text) {
            all.push_back({.name = name,
                           .text = "job " + id + " (" + job.name + ") " + text,
                           .severity = severity,
                           .about = id,
                           .next = "roster jobs show " + id});
        };
        const std::chrono::milliseconds age(now_ms - entry.job->changed_ms);
        if (const auto why = entry.is_running() ? find_standstill(entry, now) : ""; !why.empty())
            add("job_stuck", Severity::problem, "is stuck: " + why);
        else if (is_newest && age < halfway_shown && has_stopped_halfway(entry))
            add("job_stopped", Severity::notice, "has not reached all its hosts: " + job.why);
    }
    return all;
}

}  // namespace agent::jobs
