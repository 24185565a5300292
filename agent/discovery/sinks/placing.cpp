#include "agent/discovery/sinks/placing.hpp"

#include "agent/discovery/sinks/command.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace agent::sinks {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t placed_bytes_max = std::size_t{64} << 20U;
constexpr std::string_view candidate_mark = "{candidate}";
constexpr std::chrono::milliseconds look_interval{50};  // for new workers
// For new workers of a program that may keep its old ones.
constexpr std::chrono::seconds patience_for_strangers{2};

// A worker has read the file if the file is older.
bool is_older(const Worker& worker, const std::filesystem::path& file) {
    std::error_code unknown;
    const auto written_at = std::filesystem::last_write_time(file, unknown);
    const auto age = std::filesystem::file_time_type::clock::now() - written_at;
    return !unknown && worker.age && *worker.age > age;
}

}  // namespace

Placing::Placing(boost::asio::io_context& io, boost::asio::thread_pool& disk, Placement placement)
    : io_(io), disk_(disk), placement_(std::move(placement)), file_(placement_.into) {}

coord::Task<Outcome> Placing::place(std::string content) {
    if (content.size() > placed_bytes_max) co_return Outcome{"the file would exceed 64 MiB"};
    const auto found = co_await on_disk(disk_, [this, &content] { return look(content); });
    Outcome outcome{.overwrote = found.is_foreign && !found.is_same};
    if (!found.is_same || !found.is_approved || found.is_unread) {
        const auto hash = std::hash<std::string>()(content);
        // Another program may trigger a reload as soon as the file changes.
        before_ = co_await on_disk(disk_, [this] { return find_workers(placement_.pid_file); });
        if (!found.is_same) outcome.error = co_await replace(std::move(content));
        if (outcome.error.empty()) outcome.error = co_await reload();
        if (outcome.error.empty()) placed_ = hash;
    }
    outcome.is_confirmed = reading_->is_confirmed;
    outcome.note = reading_->note;
    outcome.is_old_served = reading_->is_hidden || old_workers_.any_left();
    co_return outcome;
}

// Workers that started after the last change have read the file. After a restart of this agent,
// their age tells.
Placing::Reading Placing::find_reading() {
    const auto& pid_file = placement_.pid_file;
    if (pid_file.empty() && placement_.reload.empty()) return {};
    if (pid_file.empty())
        return {.note = "set \"pid_file\" to see whether the program uses the file"};
    const auto workers = find_workers(pid_file);
    if (!workers.is_running)
        return {.note = "the program of " + pid_file.string() + " is not running"};
    if (workers.is_hidden)
        return {.is_hidden = true,
                .note = "the agent cannot see the processes of " + pid_file.string() +
                        ", so 'roster drain' cannot tell when they end: set as_root = true"};
    Reading reading;
    for (const auto& worker : workers.all) {
        const bool is_old =
            before_ ? before_->has(worker.process) : is_older(worker, placement_.into);
        if (is_old)
            old_workers_.add(worker.process);
        else
            reading.is_confirmed = reading.is_confirmed || before_ || worker.age;
    }
    if (reading.is_confirmed) return reading;
    reading.note = workers.program + " may still use an earlier file: reload it to be sure";
    reading.is_due = replaces_workers(workers.program) && old_workers_.any_left();
    return reading;
}

Placing::Look Placing::look(const std::string& content) {
    const auto old = file_.read();
    const bool is_first = !reading_;
    reading_ = find_reading();
    return {.is_same = old == content,
            .is_approved = file_.is_approved(),
            .is_foreign = placed_ && std::hash<std::string>()(old) != *placed_,
            .is_unread = is_first && reading_->is_due};
}

coord::Task<std::string> Placing::replace(std::string content) {
    auto failure = co_await on_disk(disk_, [this, &content] { return file_.stage(content); });
    if (!failure.empty()) co_return failure;
    auto validate = placement_.validate;
    for (auto& word : validate) {
        const auto mark = word.find(candidate_mark);
        if (mark != std::string::npos)
            word.replace(mark, candidate_mark.size(), file_.candidate().string());
    }
    failure = co_await run(std::move(validate));
    co_return co_await on_disk(disk_, [this, &failure] {
        if (failure.empty()) return file_.swap();
        file_.drop();
        return "the new file is invalid: " + failure;
    });
}

coord::Task<std::string> Placing::reload() {
    auto failure = co_await run(placement_.reload);
    if (failure.empty()) failure = co_await await_new_workers();
    const auto unsettled = co_await on_disk(
        disk_, [this, &failure] { return failure.empty() ? file_.approve() : file_.restore(); });
    if (failure.empty() || !unsettled.empty()) co_return failure + unsettled;
    const auto again = co_await run(placement_.reload);
    co_return "restored the last good file, because " + failure +
        (again.empty() ? "" : "; this failed again with the restored file");
}

coord::Task<std::string> Placing::await_new_workers() {
    const bool is_sure =
        !placement_.reload.empty() && !before_->all.empty() && replaces_workers(before_->program);
    const auto patience = std::min<std::chrono::milliseconds>(
        placement_.timeout, is_sure ? placement_.timeout : patience_for_strangers);
    const auto deadline = Clock::now() + patience;
    boost::asio::steady_timer pause(io_);
    for (;;) {
        reading_ = co_await on_disk(disk_, [this] { return find_reading(); });
        const bool can_wait = before_->is_running && !before_->is_hidden;
        if (reading_->is_confirmed || !can_wait || Clock::now() >= deadline) break;
        pause.expires_after(look_interval);
        co_await pause.async_wait(coord::use_tuple);
    }
    if (reading_->is_confirmed || !is_sure) co_return std::string();
    co_return before_->program + " did not start new workers: it still uses its earlier "
                                 "configuration; see its error log";
}

coord::Task<std::string> Placing::run(std::vector<std::string> args) {
    Command command{std::move(args), placement_.timeout};
    co_return co_await run_command(io_, std::move(command));
}

}  // namespace agent::sinks
