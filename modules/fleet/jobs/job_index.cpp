#include "modules/fleet/jobs/job_index.hpp"

#include "coord/proto/path.hpp"

#include <algorithm>
#include <utility>

namespace agent::jobs {
namespace {

// The meaning of a path.
struct JobZnode {
    enum class Kind { other, job, offers, task, progress } kind{};
    std::string host = {};
    Number number = 0;
};

JobZnode read_job_znode(std::string_view path) {
    using Kind = JobZnode::Kind;
    const auto parent = coord::parent_path(path);
    const auto name = coord::node_name(path);
    if (parent == progress_root) return {Kind::progress};
    const auto number = parse_number(name);
    if (parent == jobs_root) return number ? JobZnode{Kind::job, {}, *number} : JobZnode();
    const bool is_folder = parent == tasks_root;
    auto host = read_component(is_folder ? name : coord::node_name(parent));
    if (!host) return {};
    if (is_folder) return {Kind::offers, std::move(*host)};
    return number ? JobZnode{Kind::task, std::move(*host), *number} : JobZnode();
}

// The value of a malformed record is replaced, so only the decoder's error tells.
coord::Fallible outcome_of_decoding(const std::string& error) {
    return error.empty() ? coord::Fallible() : coord::failure(error);
}

}  // namespace

const Stored<HostTask>* JobEntry::find_task(std::string_view host) const {
    const auto found = tasks.find(host);
    if (found == tasks.end()) return nullptr;
    const auto& steps = job->value.steps;
    const auto present = steps.begin() + job->value.step;
    const bool is_earlier = std::find(steps.begin(), present, found->second.value.step) != present;
    return is_earlier ? nullptr : &found->second;
}

TaskState JobEntry::state_of(std::string_view host) const {
    if (const auto* task = find_task(host)) return task->value.state;
    return is_running() ? TaskState::waiting : TaskState::skipped;
}

coord::Fallible JobIndex::put(const coord::CachedZnode& znode) {
    const auto [kind, host, number] = read_job_znode(znode.path);
    switch (kind) {
        case JobZnode::Kind::job: return put_job(number, znode);
        case JobZnode::Kind::task: return put_task(host, number, znode);
        case JobZnode::Kind::progress: return put_progress(znode);
        case JobZnode::Kind::offers: {
            auto read = decode_offers(znode.data);
            offers_[host] = std::move(read.value).value_or(Offers());
            ++stamp_;
            return outcome_of_decoding(read.error);
        }
        case JobZnode::Kind::other: break;
    }
    return coord::failure("its name is neither a host nor a number");
}

// A job that cannot be read keeps its number, and is removed like one that has failed.
coord::Fallible JobIndex::put_job(Number number, const coord::CachedZnode& znode) {
    auto read = decode_job(znode.data);
    if (!read.value)
        read.value = Job{.state = JobState::failed, .why = "malformed job: " + read.error};
    auto& entry = entries_[number];
    entry.job = store(std::move(*read.value), znode.stat);
    entry.stamp = stamp_;
    entry.seen_at = std::chrono::steady_clock::now();
    return outcome_of_decoding(read.error);
}

coord::Fallible
JobIndex::put_task(const std::string& host, Number number, const coord::CachedZnode& znode) {
    auto read = decode_task(znode.data);
    if (read.value && read.value->state == TaskState::waiting) read = {{}, "it has no state"};
    if (!read.value)
        read.value =
            HostTask{.state = TaskState::unknown, .why = "malformed report: " + read.error};
    auto& entry = entries_[number];
    entry.tasks.insert_or_assign(host, store(std::move(*read.value), znode.stat));
    entry.stamp = stamp_;
    entry.seen_at = std::chrono::steady_clock::now();
    return outcome_of_decoding(read.error);
}

coord::Fallible JobIndex::put_progress(const coord::CachedZnode& znode) {
    const auto name = read_progress_name(coord::node_name(znode.path));
    auto read = parse_progress(znode.data);
    if (!read) return coord::failure("it is not a percentage and a text, such as \"40 copying\"");
    if (std::max(name.name.size(), name.node.size()) > progress_name_bytes_max)
        return coord::failure("its name is too long");
    if (progress_.size() >= progress_max && !progress_.contains(name))
        return coord::failure("there are too many");
    progress_.insert_or_assign(name, Reported{store(std::move(*read), znode.stat)});
    touch_job_of(name);
    return {};
}

// The progress is shown as a part of the host's task.
void JobIndex::touch_job_of(const ProgressName& progress) {
    if (!progress.name.starts_with(job_progress)) return;
    const auto number = parse_number(std::string_view(progress.name).substr(job_progress.size()));
    const auto entry = entries_.find(number.value_or(0));
    if (entry == entries_.end()) return;
    const auto task = entry->second.tasks.find(progress.node);
    if (task != entry->second.tasks.end()) entry->second.stamp = task->second.stamp = stamp_;
}

void JobIndex::remove(std::string_view path, std::int64_t now_ms) {
    const auto [kind, host, number] = read_job_znode(path);
    ++stamp_;
    if (kind == JobZnode::Kind::offers) offers_.erase(host);
    if (kind == JobZnode::Kind::progress) {
        const auto found = progress_.find(read_progress_name(coord::node_name(path)));
        if (found == progress_.end()) return;
        auto& reported = found->second;
        reported.is_gone = true;
        if (reported.value.state == ProgressState::running) {
            reported.value.state = ProgressState::lost;
            reported.changed_ms = now_ms;
        }
        if (found->first.name.starts_with(job_progress)) progress_.erase(found);
    }
    const auto entry = entries_.find(number);
    if (entry == entries_.end()) return;
    if (kind == JobZnode::Kind::job) entry->second.job.reset();
    entry->second.tasks.erase(host);
    entry->second.stamp = stamp_;
    if (!entry->second.job && entry->second.tasks.empty()) entries_.erase(entry);
}

void JobIndex::forget(std::int64_t now_ms) {
    const auto forgotten = std::erase_if(progress_, [&](const auto& entry) {
        const std::chrono::milliseconds age(now_ms - entry.second.changed_ms);
        return entry.second.is_gone && age >= progress_kept;
    });
    if (forgotten > 0) ++stamp_;
}

const JobEntry* JobIndex::find(Number number) const {
    const auto found = entries_.find(number);
    return found == entries_.end() || !found->second.job ? nullptr : &found->second;
}

bool JobIndex::is_offered(std::string_view host, const Job& job) const {
    const auto found = offers_.find(host);
    return found != offers_.end() && found->second.has(job.kind, job.name);
}

}  // namespace agent::jobs
