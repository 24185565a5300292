#include "agent/discovery/sinks/placing.hpp"

#include "agent/base/host/command.hpp"
#include "agent/base/host/saved_time.hpp"

#include <functional>
#include <utility>

namespace agent::sinks {
namespace {

constexpr std::size_t placed_bytes_max = std::size_t{64} << 20U;
constexpr std::string_view candidate_mark = "{candidate}";

// A worker has read the file if the file is older.
bool is_older(const host::Worker& worker, const std::filesystem::path& file) {
    return worker.age && *worker.age > host::last_written(file).age_at(host::time_to_save());
}

}  // namespace

Placing::Placing(boost::asio::io_context& io,
                 host::Programs& programs,
                 coord::Executor& disk,
                 Placement placement)
    : io_(io),
      programs_(programs),
      disk_(disk),
      placement_(std::move(placement)),
      file_(placement_.into) {}

coord::Task<Outcome> Placing::place(std::string content) {
    if (content.size() > placed_bytes_max)
        co_return Outcome{coord::failure("the file would exceed 64 MiB")};
    const auto found = co_await on_disk(disk_, [this, &content] { return look(content); });
    Outcome outcome{.overwrote = found.is_foreign && !found.is_same};
    if (!found.is_same || !found.is_approved || found.is_unread) {
        const auto hash = std::hash<std::string>()(content);
        // Another program may trigger a reload as soon as the file changes.
        before_ = co_await on_disk(disk_, [this] { return host::find_workers(placement_.reload); });
        if (!found.is_same) outcome.result = co_await replace(content);
        if (!outcome.result.failed()) outcome.result = co_await reload(content, found.is_first);
        if (!outcome.result.failed()) placed_ = hash;
    }
    outcome.is_confirmed = reading_->is_confirmed;
    outcome.note = reading_->note;
    outcome.is_stopped = reading_->is_stopped;
    outcome.is_old_served = reading_->is_hidden || old_workers_.any_left();
    co_return outcome;
}

// Workers that started after the last change have read the file. After a restart of this agent,
// their age tells.
Placing::Reading Placing::find_reading() {
    const auto& pid_file = placement_.reload.pid_file;
    if (pid_file.empty() && placement_.reload.command.empty()) return {};
    const auto workers = host::find_workers(placement_.reload);
    if (const auto stopped = workers.is_running ? "" : host::find_stopped(placement_.reload);
        !stopped.empty())
        return {.note = stopped + " is not running", .is_stopped = true};
    if (pid_file.empty() && workers.all.empty())
        return {.note = "set \"pid_file\" to see whether the program uses the file"};
    if (!workers.is_running) return {.note = "the agent cannot read " + pid_file.string()};
    if (workers.is_hidden)
        return {.is_hidden = true,
                .note = "the agent cannot see the processes of " + pid_file.string() +
                        ", so 'roster drain' cannot tell when they end: set as_root = true"};
    Reading reading;
    for (const auto& worker : workers.all) {
        const bool is_old =
            before_ ? before_->has(worker.process) : is_older(worker, placement_.into);
        if (!is_old) reading.is_confirmed = reading.is_confirmed || before_ || worker.age;
        if (is_old && !pid_file.empty()) old_workers_.add(worker.process);
    }
    if (reading.is_confirmed) return reading;
    reading.note = workers.program + " may still use an earlier file: reload it to be sure";
    reading.is_due = host::replaces_workers(workers.program) && old_workers_.any_left();
    return reading;
}

Placing::Look Placing::look(const std::string& content) {
    const auto old = file_.read();
    const bool is_first = !reading_;
    reading_ = find_reading();
    return {.is_same = old == content,
            .is_approved = file_.is_approved(),
            .is_first = file_.is_first(),
            .is_foreign = placed_ && std::hash<std::string>()(old) != *placed_,
            .is_unread = is_first && reading_->is_due};
}

coord::Task<coord::Fallible> Placing::replace(const std::string& content) {
    auto staged = co_await on_disk(disk_, [this, &content] { return file_.stage(content); });
    if (staged.failed()) co_return staged;
    auto validate = placement_.validate;
    for (auto& word : validate) {
        const auto mark = word.find(candidate_mark);
        if (mark != std::string::npos)
            word.replace(mark, candidate_mark.size(), file_.candidate().string());
    }
    const auto validated = co_await run(std::move(validate));
    co_return co_await on_disk(disk_, [this, &validated] {
        if (!validated.failed()) return file_.swap();
        file_.drop();
        return coord::failure("the new file is invalid: " + validated.why());
    });
}

coord::Task<coord::Fallible> Placing::reload(const std::string& content, bool was_kept) {
    auto reloaded = co_await host::reload(io_, programs_, disk_, placement_.reload, *before_);
    bool may_stay = false;
    bool stays = false;
    auto settled = co_await on_disk(disk_, [&] {
        // A stopped program has not refused the file, and may be unable to start without it.
        may_stay = !before_->is_running && file_.is_first();
        stays = may_stay && (reading_->is_stopped || was_kept);
        reading_ = find_reading();
        if (!reloaded.failed()) return file_.approve();
        return stays ? coord::Fallible() : file_.restore();
    });
    if (!reloaded.failed()) co_return settled;
    if (stays) co_return reloaded;
    if (settled.failed()) co_return coord::failure(reloaded.why() + "; " + settled.why());
    const auto again = co_await run(placement_.reload.command);
    // The program cannot be seen. The reload fails without the file too, so that is not the cause.
    if (again.failed() && may_stay) {
        auto replaced = co_await replace(content);
        co_return replaced.failed() ? std::move(replaced) : std::move(reloaded);
    }
    auto why = "restored the last good file, because " + reloaded.why();
    if (again.failed()) why += "; the reload failed again with the restored file";
    // A reload stays due, also for this content. The command alone proves nothing for nginx.
    if (again.failed() || host::replaces_workers(before_->program)) {
        const auto due = co_await on_disk(disk_, [this] { return file_.withdraw_approval(); });
        if (due.failed()) why += "; " + due.why();
    }
    co_return coord::failure(std::move(why));
}

coord::Task<coord::Fallible> Placing::run(std::vector<std::string> args) {
    host::Command command{std::move(args), placement_.reload.timeout};
    co_return co_await host::run_command(io_, programs_, std::move(command));
}

}  // namespace agent::sinks
