#pragma once
// All jobs with their tasks, what each host offers, and all progress.
//
// Fed by:  JobCache, with each znode that has changed.
// Read by: Planner, http.
// Thread:  agent.
// Holds:   a task that cannot be read is `unknown`, so that no host can hold up a job with one.
//          Progress whose znode disappears without a result is `lost`, and is remembered.
// Fails:   put() fails for a znode that it skips.

#include "coord/base/fallible.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "modules/fleet/jobs/job.hpp"
#include "modules/fleet/jobs/progress.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace agent::jobs {

inline constexpr std::size_t progress_max = 20'000;
inline constexpr std::chrono::hours progress_kept{1};  // after its end

template <class T>
struct Stored {
    T value = {};
    std::int32_t version = 0;
    std::int64_t created_ms = 0;  // by the core's clock
    std::int64_t changed_ms = 0;
    std::uint64_t stamp = 0;  // of the index, when it took this
    coord::Zxid created_zxid = {};
    coord::Zxid changed_zxid = {};
};

// A job with its tasks.
struct JobEntry {
    std::optional<Stored<Job>> job;  // missing: the tasks were read first, or are left over
    std::map<std::string, Stored<HostTask>, std::less<>> tasks;  // by host
    std::uint64_t stamp = 0;                                     // of its last change
    std::chrono::steady_clock::time_point seen_at = {};          // when this agent read that change

    [[nodiscard]] bool is_running() const { return job && job->value.state == JobState::running; }
    // These need the job. Null if the host has no task in its present step.
    [[nodiscard]] const Stored<HostTask>* find_task(std::string_view host) const;
    [[nodiscard]] TaskState state_of(std::string_view host) const;
};

class JobIndex {
public:
    using Entries = std::map<Number, JobEntry>;
    struct Reported : Stored<Progress> {
        bool is_gone = false;  // its znode
    };

    explicit JobIndex(std::uint64_t first_stamp = 1) : stamp_(first_stamp) {}

    coord::Fallible put(const coord::CachedZnode& znode);
    void remove(std::string_view path, std::int64_t now_ms);
    // Forgets progress that has been gone for `progress_kept`.
    void forget(std::int64_t now_ms);

    [[nodiscard]] const Entries& jobs() const { return entries_; }
    // Null if there is no such job.
    [[nodiscard]] const JobEntry* find(Number number) const;
    // By host. Every host with a folder for tasks is there.
    [[nodiscard]] const std::map<std::string, Offers, std::less<>>& offers() const {
        return offers_;
    }
    [[nodiscard]] bool is_offered(std::string_view host, const Job& job) const;
    [[nodiscard]] const std::map<ProgressName, Reported>& progress() const { return progress_; }
    // Grows with each change.
    [[nodiscard]] std::uint64_t stamp() const { return stamp_; }

private:
    template <class T>
    Stored<T> store(T value, const coord::Stat& stat) {
        return {std::move(value),
                stat.version,
                stat.ctime,
                stat.mtime,
                ++stamp_,
                stat.czxid,
                stat.mzxid};
    }
    coord::Fallible put_job(Number number, const coord::CachedZnode& znode);
    coord::Fallible
    put_task(const std::string& host, Number number, const coord::CachedZnode& znode);
    coord::Fallible put_progress(const coord::CachedZnode& znode);
    void touch_job_of(const ProgressName& progress);

    Entries entries_;
    std::map<std::string, Offers, std::less<>> offers_;
    std::map<ProgressName, Reported> progress_;
    std::uint64_t stamp_;
};

}  // namespace agent::jobs
