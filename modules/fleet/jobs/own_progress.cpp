#include "modules/fleet/jobs/own_progress.hpp"

#include "agent/discovery/registry/local_services.hpp"
#include "modules/fleet/jobs/job_index.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::chrono::seconds progress_tick{1};

// For the process of another user, the answer is "not permitted".
bool is_alive(int process) { return ::kill(process, 0) == 0 || errno != ESRCH; }

Number job_of(std::string_view name) {
    if (!name.starts_with(job_progress)) return 0;
    return parse_number(name.substr(job_progress.size())).value_or(0);
}

}  // namespace

OwnProgress::OwnProgress(coord::Client& client,
                         std::string node,
                         std::function<bool(Number)> is_performing)
    : client_(client),
      node_(std::move(node)),
      is_performing_(std::move(is_performing)),
      writer_(
          client.io(),
          client,
          {.session_percent = registry::progress_session_percent},
          [this](const auto& path) {
              const auto found = entries_.find(path);
              return found == entries_.end() ? std::nullopt
                                             : std::optional(format(found->second.progress));
          },
          [](const auto&) {}) {
    ticking_.start_asleep();
}

bool OwnProgress::put(const std::string& name, Progress progress, Liveness liveness) {
    const auto path = progress_path({name, node_});
    const bool is_new = !entries_.contains(path);
    while (is_new && !has_room_for(path))
        if (!forget_oldest_result()) return false;
    if (liveness.process == 0 && liveness.ttl.count() == 0) liveness.ttl = progress_ttl;
    auto& entry = entries_[path];
    const bool is_urgent = is_new || progress.state != entry.progress.state;
    entry = {std::move(progress), liveness, Clock::now(), job_of(name), !is_urgent};
    if (is_urgent) writer_.changed(path);
    ticking_.wake_after(progress_tick);
    return true;
}

bool OwnProgress::end(const std::string& name, ProgressState result, int process) {
    constexpr unsigned whole = 100;
    if (result == ProgressState::failed)
        failing_parts_.failed(name, process, Clock::now());
    else
        failing_parts_.ended(name);
    const auto found = entries_.find(progress_path({name, node_}));
    if (found == entries_.end()) return false;
    auto progress = found->second.progress;
    const bool is_own = process != 0 && process == found->second.liveness.process;
    if (progress.state != ProgressState::running && !is_own) return false;
    progress.state = result;
    if (result == ProgressState::done) progress.percent = whole;
    return put(name, std::move(progress), {});
}

Problems OwnProgress::problems() const { return failing_parts_.problems(Clock::now(), is_alive); }

bool OwnProgress::has_room_for(const std::string& path) const {
    if (entries_.size() >= own_progress_max) return false;
    const auto room = client_.ephemeral_room(registry::progress_session_percent);
    if (!room.is_limited()) return true;
    auto bytes = path.size();
    for (const auto& entry : entries_) bytes += entry.first.size();
    return room.holds(entries_.size() + 1, bytes);
}

std::string OwnProgress::describe_limit() const {
    const auto limit = "a host can have the progress of " + std::to_string(entries_.size());
    if (entries_.size() >= own_progress_max) return limit + " programs";
    return limit + " such programs: " + std::string(coord::session_is_full);
}

bool OwnProgress::forget_oldest_result() {
    const auto age = [](const auto& entry) {
        return std::pair(entry.second.progress.state == ProgressState::running,
                         entry.second.reported);
    };
    const auto oldest =
        std::min_element(entries_.begin(), entries_.end(), [&](const auto& a, const auto& b) {
            return age(a) < age(b);
        });
    if (oldest == entries_.end() || oldest->second.progress.state == ProgressState::running)
        return false;
    writer_.changed(entries_.extract(oldest).key());
    return true;
}

void OwnProgress::tick() {
    for (auto at = entries_.begin(); at != entries_.end();) {
        const auto entry = at++;
        if (!look_at(entry->first, entry->second)) writer_.changed(entries_.extract(entry).key());
    }
    if (!entries_.empty()) ticking_.wake_after(progress_tick);
}

bool OwnProgress::look_at(const std::string& path, Entry& entry) {
    const auto silence = Clock::now() - entry.reported;
    const auto& [process, ttl] = entry.liveness;
    if (entry.job != 0) {
        if (!is_performing_(entry.job)) return false;
    } else if (entry.progress.state != ProgressState::running) {
        if (silence >= progress_kept) return false;
    } else if ((process != 0 && !is_alive(process)) || (ttl.count() != 0 && silence >= ttl)) {
        entry.progress.state = ProgressState::lost;
        entry.reported = Clock::now();
        entry.is_due = true;
    }
    if (std::exchange(entry.is_due, false)) writer_.changed(path);
    return true;
}

void OwnProgress::on_session_state(coord::SessionState state) {
    writer_.on_session_state(state);
    if (state == coord::SessionState::connected && !std::exchange(has_adopted_, true))
        coord::spawn(client_.io(), "adopt progress", adopt());
}

// An agent that restarts keeps its session, and with it the znodes. Their processes are unknown.
coord::Task<void> OwnProgress::adopt() {
    const std::string root(progress_root);
    const auto children = co_await client_.get_children(root);
    if (!children) co_return;
    for (const auto& child : children->names) {
        const auto name = read_progress_name(child);
        if (name.node != node_) continue;
        const auto path = progress_path(name);
        const auto found = co_await client_.get_data(path);
        if (!found || found->stat.ephemeral_owner != client_.session().id) continue;
        auto progress = parse_progress(found->data);
        if (progress && !entries_.contains(path))
            put(name.name, std::move(*progress), {.ttl = progress_kept});
    }
}

void OwnProgress::stop() {
    ticking_.stop();
    writer_.stop();
}

}  // namespace agent::jobs
