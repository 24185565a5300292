#include "modules/fleet/jobs/task_reporter.hpp"

#include "coord/base/log.hpp"
#include "coord/base/uuid.hpp"
#include "coord/recipe/update_znode.hpp"
#include "modules/fleet/jobs/planner.hpp"

#include <utility>

namespace agent::jobs {
namespace {

constexpr const char* claim_key = "claim";  // in the memo, until the host reports its result
constexpr std::chrono::milliseconds report_every{250};
constexpr std::chrono::milliseconds report_retry{500};

std::string claim_of(const HostTask& task) {
    const auto found = task.memo.find(claim_key);
    return found == task.memo.end() ? "" : found->second;
}

}  // namespace

bool is_unfinished(const HostTask& task) { return !claim_of(task).empty(); }

TaskReporter::TaskReporter(coord::Client& client,
                           const std::string& node,
                           Number of_job,
                           HostTask given)
    : client_(client),
      path_(task_path(node, of_job)),
      claim_(is_unfinished(given) ? claim_of(given) : coord::random_uuid()),
      written_(given),
      pause_(client.io()),
      committed_(client.io(), std::chrono::steady_clock::time_point::max()) {
    number = of_job;
    task = std::move(given);
}

coord::Task<bool> TaskReporter::claim(coord::Stat stat) {
    task.state = TaskState::running;
    task.memo[claim_key] = claim_;
    written_ = task;
    while (!is_abandoned_) {
        auto claimed = co_await client_.set_data(path_, encode(task), stat.version);
        if (!claimed && coord::is_conflict(claimed.error())) {
            // An earlier attempt may have succeeded, and only its reply was lost.
            const auto there = co_await client_.get_data(path_);
            if (!there && there.error() == coord::Errc::no_node) break;
            if (there && claim_of(decode_task(there->data).value.value_or(HostTask())) != claim_)
                break;
            if (there) claimed = there->stat;
        }
        if (claimed) {
            is_stale_ = std::chrono::milliseconds(claimed->mtime - stat.mtime) > rest_max;
            co_return !is_abandoned_;
        }
        co_await pause(report_retry);
    }
    co_return false;
}

void TaskReporter::abandon() {
    is_abandoned_ = true;
    pause_.cancel();
    committed_.cancel();
}

void TaskReporter::report() {
    if (is_over(task.state))
        task.memo.clear();
    else
        task.memo[claim_key] = claim_;
    if (task == written_ || is_abandoned_) return;
    written_ = task;
    ++wanted_;
    write_soon();
}

coord::Task<bool> TaskReporter::commit() {
    const auto self = shared_from_this();
    report();
    const auto wanted = wanted_;
    while (done_ < wanted && !is_abandoned_) {
        pause_.cancel();
        co_await committed_.async_wait(coord::use_tuple);
    }
    co_return done_ >= wanted && !is_abandoned_;
}

void TaskReporter::write_soon() {
    if (!std::exchange(is_writing_, true))
        coord::spawn(client_.io(), "report", write(shared_from_this()));
}

coord::Task<void> TaskReporter::write(std::shared_ptr<TaskReporter> self) {
    while (self->done_ < self->wanted_ && !self->is_abandoned_) {
        const auto wanted = self->wanted_;
        const auto error = co_await self->write_once();
        if (error) {
            coord::logger("agent.orders")
                .debug("report not written job={} error={}", self->number, error.message());
        } else {
            self->done_ = wanted;
            self->committed_.cancel();  // A caller that waits for a later report ends the pause.
        }
        co_await self->pause(error ? report_retry : report_every);
    }
    self->is_writing_ = false;
}

coord::Task<coord::Error> TaskReporter::write_once() {
    const auto report = written_;
    bool is_ours = false;
    const auto edit = [&](std::optional<std::string>& content, const coord::Stat&) {
        const auto there = decode_task(content.value_or("")).value.value_or(HostTask());
        is_ours = claim_of(there) == claim_;
        if (!is_ours) return;
        auto merged = report;
        merged.is_cancelled = there.is_cancelled;
        content = encode(std::move(merged));
    };
    const auto error = co_await coord::update_znode(client_, path_, edit);
    // A result ends the claim, so it is not ours either if only the reply to the result was lost.
    if (!error && !is_ours && !is_over(report.state)) abandon();
    co_return error;
}

coord::Task<void> TaskReporter::pause(std::chrono::milliseconds time) {
    if (is_abandoned_) co_return;
    pause_.expires_after(time);
    co_await pause_.async_wait(coord::use_tuple);
}

}  // namespace agent::jobs
