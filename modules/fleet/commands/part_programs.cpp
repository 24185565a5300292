#include "modules/fleet/commands/part_programs.hpp"

#include "agent/base/host/guarded_program.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/cli/console.hpp"
#include "coord/base/backoff.hpp"
#include "modules/fleet/commands/progress_report.hpp"
#include "modules/fleet/shares/records.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace agent::cli::fleet {
namespace {

constexpr std::chrono::seconds restart_pause_max{60};  // a longer run forgets earlier failures
constexpr coord::Backoff restart_backoff(std::chrono::seconds(1), restart_pause_max);

}  // namespace

PartPrograms::PartPrograms(boost::asio::io_context& io, PartOptions options, PartReports reports)
    : io_(io), options_(std::move(options)), reports_(std::move(reports)) {}

void PartPrograms::start(shares::Part part, std::int64_t fence) {
    const auto running = std::make_shared<Running>(io_, fence);
    running_[part] = running;
    coord::spawn(io_, "part", live(part, running));
}

void PartPrograms::stop(shares::Part part) {
    const auto running = running_.at(part);
    running->is_stopping = true;
    running->timer.expires_after(options_.stop_timeout);  // This also ends a pause.
    if (!running->process) return;
    running->process->send(host::signal_terminate_all());
    running->timer.async_wait([this, part, running](const auto& cancelled) {
        if (cancelled || !running->process) return;
        reports_.say("part " + std::to_string(part) + " has ignored SIGTERM for " +
                     net::short_duration(options_.stop_timeout) + ": killing it");
        running->process->kill();
    });
}

void PartPrograms::kill_all() {
    for (const auto& [part, running] : running_)
        if (running->process) running->process->kill();
}

coord::Task<void> PartPrograms::live(shares::Part part, std::shared_ptr<Running> running) {
    std::optional<int> code;
    while (!running->is_stopping) {
        code = co_await run_once(part, *running);
        if (!code || code == 0 || running->is_stopping) break;
        const bool is_last = ++running->failures == options_.attempts_max;
        const auto pause = restart_backoff.after(running->failures - 1);
        reports_.say("part " + std::to_string(part) + " failed with exit code " +
                     std::to_string(*code) +
                     (is_last ? ": giving up" : ": next attempt in " + net::short_duration(pause)));
        if (is_last) {
            reports_.give_up(*code);
            break;
        }
        running->timer.expires_after(pause);
        co_await running->timer.async_wait(coord::use_tuple);
    }
    running->timer.cancel();
    running_.erase(part);
    reports_.ended(part, code == 0);
}

// Returns nothing if the program did not start, or was stopped.
coord::Task<std::optional<int>> PartPrograms::run_once(shares::Part part, Running& running) {
    co_await await_turn(running);
    if (running.is_stopping || !reports_.may_start()) co_return std::nullopt;
    const auto begun = std::chrono::steady_clock::now();
    const auto started = running.process.emplace(io_, child_of(part, running.fence)).start();
    if (started.failed()) {
        running.process.reset();
        reports_.say(started.why());
        reports_.give_up(exit_cannot_run);
        co_return std::nullopt;
    }
    const auto end = co_await running.process->wait();
    running.process.reset();
    if (std::chrono::steady_clock::now() - begun > restart_pause_max) running.failures = 0;
    const int code = end.signal != 0 ? 128 + end.signal : end.exit_code;
    // The guard has killed it if we were paused for too long.
    const bool was_stopped = running.is_stopping || (code != 0 && !reports_.may_start());
    co_await end_progress(io_,
                          shares::progress_name(options_.share, part),
                          options_.http_addr,
                          was_stopped ? static_cast<int>(exit_lost) : code);
    co_return was_stopped ? std::nullopt : std::optional(code);
}

host::ChildOptions PartPrograms::child_of(shares::Part part, std::int64_t fence) const {
    // In our process group, its end would make the kernel send us SIGHUP while we are stopped.
    host::ChildOptions child{.args = options_.program, .own_group = true, .is_guarded = true};
    child.environment =
        progress_environment(shares::progress_name(options_.share, part), options_.http_addr);
    child.environment.insert(child.environment.end(),
                             {{"ROSTER_SHARE", options_.share},
                              {"ROSTER_PART", std::to_string(part)},
                              {"ROSTER_PARTS", std::to_string(options_.parts)},
                              {"ROSTER_FENCE", std::to_string(fence)}});
    return child;
}

// The next one wakes up only after the caller has started its program.
coord::Task<void> PartPrograms::await_turn(Running& running) {
    starting_.push_back(&running);
    while (starting_.front() != &running) {
        running.timer.expires_at(std::chrono::steady_clock::time_point::max());
        co_await running.timer.async_wait(coord::use_tuple);
    }
    co_await boost::asio::post(io_, boost::asio::use_awaitable);
    starting_.pop_front();
    if (!starting_.empty()) starting_.front()->timer.cancel();
}

}  // namespace agent::cli::fleet
