#include "modules/fleet/jobs/command_handler.hpp"

#include "agent/base/host/boot_time.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/short_duration.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/task_permit.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace agent::jobs {
namespace {

// Keys of the memo.
constexpr const char* boot_key = "boot";
constexpr const char* soft_reboots_key = "softReboots";  // 0.3.0 does not write it
constexpr const char* asked_key = "asked";               // when it came to the gate, as a BootStamp
constexpr const char* ended_key = "ended";               // with the command's error
constexpr std::string_view service_key = "+";            // and its name: how many instances served

constexpr std::size_t memo_bytes_max = 8U << 10U;  // further services are not waited for
// A script may stop a service, work on its hosts, and start it again.
constexpr std::chrono::hours stopped_on_purpose_for{1};

RunRequest request_for(const ClaimedTask& claimed) {
    const auto& task = claimed.task;
    return {.id = "job-" + std::to_string(claimed.number) + "-" + task.job.substr(0, 8),
            .command = task.name,
            .params = task.params,
            .job = claimed.number};
}

}  // namespace

// One task, in one process of the agent.
class CommandHandler::Run {
public:
    Run(CommandHandler& handler, std::shared_ptr<ClaimedTask> claimed)
        : options_(handler.options_),
          gate_(handler.gate_),
          stopped_(handler.stopped_),
          claimed_(std::move(claimed)),
          task_(claimed_->task),
          run_(handler.io_,
               handler.launcher_,
               request_for(*claimed_),
               [this] { return claimed_->is_abandoned(); }),
          pause_(handler.io_),
          permit_(handler.gate_, *claimed_) {
        const auto& all = options_.commands;
        const auto found = std::find_if(
            all.begin(), all.end(), [this](const auto& one) { return one.name == task_.name; });
        if (found != all.end()) command_ = *found;
    }

    coord::Task<void> perform() {
        const auto checked = co_await run_.call(RunVerb::check);
        if (checked.state != RunState::missing) co_return end(TaskState::refused, checked.error);
        task_.memo.try_emplace(asked_key, to_string(host::boot_stamp(options_.clocks)));
        const bool may_go = co_await permit_.take(gate_request(), command_.recovery);
        if (!may_go) co_return;
        remember(checked);
        if (!co_await claimed_->commit()) co_return;
        if (task_.is_cancelled) co_return end(TaskState::cancelled, "before it began");
        auto status = co_await run_.call(RunVerb::start);
        if (status.state == RunState::refused) co_return end(TaskState::refused, status.error);
        if (status.state != RunState::ended) status = co_await follow(status.error);
        co_await conclude(std::move(status));
    }

    coord::Task<void> resume() {
        if (still_waits()) co_return co_await perform();
        if (!task_.memo.contains(boot_key))
            co_return end(TaskState::failed, "its agent restarted before it began the command");
        permit_.resume(gate_request());
        if (!task_.memo.contains(ended_key)) {
            task_.state = TaskState::running;
            task_.why.clear();
            const auto output = std::exchange(task_.output, {});  // The launcher has all of it.
            const auto bytes = std::exchange(task_.output_bytes, 0);
            auto status = co_await follow(std::string());
            if (task_.output_bytes < bytes)
                std::tie(task_.output, task_.output_bytes) = std::tie(output, bytes);
            co_return co_await conclude(std::move(status));
        }
        const auto status = co_await run_.look();
        has_rebooted_ = is_of_later_boot(status);
        co_await recover();
    }

private:
    using Clock = std::chrono::steady_clock;

    void end(TaskState state, std::string why) {
        task_.state = state;
        task_.why = std::move(why);
    }

    // Not if the master has given the host up, or the host has booted again.
    [[nodiscard]] bool still_waits() const {
        const auto asked = task_.memo.find(asked_key);
        if (!task_.waits || task_.state != TaskState::running || asked == task_.memo.end())
            return false;
        const auto now = host::boot_stamp(options_.clocks);
        const auto waited = host::parse_boot_stamp(asked->second).age_at(now);
        return waited && *waited < command_.recovery;
    }

    // Whether none of the services that the job is for serves here, so that it can only mend them.
    [[nodiscard]] bool is_recovery() const {
        if (task_.services.empty() || command_.reboots) return false;
        const auto serving = options_.find_serving(std::nullopt, {}).instances;
        return std::none_of(serving.begin(), serving.end(), [this](const auto& one) {
            return std::count(task_.services.begin(), task_.services.end(), fold_case(one.first)) >
                   0;
        });
    }

    [[nodiscard]] gate::Request gate_request() const {
        const auto afterwards = options_.find_serving(std::nullopt, {}).warm_up_max + task_.pause;
        return {
            .permit = {.work = gate::Work::job, .is_whole_host = true, .reboots = command_.reboots},
            .lasts = command_.timeout + command_.recovery + options_.settling + afterwards,
            .is_forced = command_.recovery.count() == 0 || is_recovery(),
            .settling = options_.settling};
    }

    // The boot is empty if systemd has not answered.
    bool is_of_later_boot(const RunStatus& status) {
        const auto& first = task_.memo[boot_key];
        if (first.empty() || status.boot.empty()) return false;
        if (status.boot != first) return true;
        const auto soft = task_.memo.find(soft_reboots_key);
        return soft != task_.memo.end() && status.soft_reboots &&
               soft->second != std::to_string(*status.soft_reboots);
    }

    void remember(const RunStatus& status) {
        task_.memo[boot_key] = status.boot;
        if (status.soft_reboots)
            task_.memo[soft_reboots_key] = std::to_string(*status.soft_reboots);
        if (command_.reboots) task_.patience_ms = (command_.timeout + command_.recovery).count();
        before_ = options_.find_serving(std::nullopt, {});
        if (command_.recovery.count() == 0) return note_stops();
        std::size_t bytes = 0;
        for (const auto& [name, instances] : before_.instances) {
            bytes += name.size() + 1;
            if (bytes < memo_bytes_max)
                task_.memo[std::string(service_key) + name] = std::to_string(instances);
        }
    }

    void note_stops() {
        const auto now = Clock::now();
        std::erase_if(stopped_, [now](const auto& one) { return one.second < now; });
        for (const auto& [name, instances] : before_.instances)
            stopped_[fold_case(name)] = now + stopped_on_purpose_for;
    }

    coord::Task<void> pause(Clock::duration time) {
        pause_.expires_after(time);
        co_await pause_.async_wait(coord::use_tuple);
    }

    // Reports the output until the command has ended. `error`: that of its start, if any.
    coord::Task<RunStatus> follow(std::string error) {
        const auto heard = [this, &error](const RunStatus& news) {
            add_output(task_.output, task_.output_bytes, news);
            if (news.state != RunState::running || claimed_->is_abandoned()) return;
            error.clear();
            claimed_->report();
        };
        const auto is_cancelled = [this] { return task_.is_cancelled; };
        auto status = co_await run_.follow(heard, is_cancelled);
        if (status.state == RunState::missing && !error.empty()) status = {RunState::ended, error};
        co_return status;
    }

    coord::Task<void> conclude(RunStatus status) {
        if (claimed_->is_abandoned()) co_return;
        has_rebooted_ = is_of_later_boot(status);
        task_.exit_code = status.exit_code;
        // The shutdown ends the command that has asked for it, and the root helper.
        const bool goes_down = command_.reboots && !status.exit_code && !task_.is_cancelled;
        if (status.state != RunState::ended && !goes_down && !task_.is_cancelled) {
            const std::string why = has_rebooted_ ? "the host rebooted while the command ran"
                                                  : "the command is gone, and its result is lost";
            co_return end(TaskState::unknown, status.error.empty() ? why : status.error);
        }
        const bool is_cut_short = status.state != RunState::ended && !goes_down;
        task_.memo[ended_key] = goes_down ? "" : is_cut_short ? "stopped" : status.error;
        co_await recover();
    }

    // Returns the services that served before, and do not now.
    [[nodiscard]] std::string find_missing(const Serving& now) const {
        std::string missing;
        for (const auto& [key, instances] : task_.memo) {
            if (!key.starts_with(service_key)) continue;
            const auto name = key.substr(service_key.size());
            const auto count = [&](const auto& counts) {
                const auto found = counts.find(name);
                return found == counts.end() ? 0 : found->second;
            };
            if (std::cmp_less(count(now.instances), net::parse_decimal(instances).value_or(0)) ||
                count(now.listening) < count(before_.listening))
                missing += (missing.empty() ? "" : ", ") + name;
        }
        return missing;
    }

    // Returns what the host still waits for after `patience`; empty: nothing.
    coord::Task<std::string> await_services(std::chrono::milliseconds patience, bool needs_boot) {
        const auto begun = Clock::now();
        auto stable_since = begun;
        const bool has_services = !find_missing({}).empty();
        for (;;) {
            const auto now = has_services ? options_.find_serving(begun, {}) : before_;
            auto missing = needs_boot && !has_rebooted_ ? "the reboot" : find_missing(now);
            if (!missing.empty()) stable_since = Clock::now();
            const bool is_untouched = now.since_ms == before_.since_ms;
            const bool warms_up =
                missing.empty() && now.warming_since_ms > before_.since_ms && !task_.is_cancelled;
            if (warms_up) missing = "the warm-up of " + now.warming;
            if (missing.empty() &&
                (is_untouched || Clock::now() - stable_since >= options_.settling))
                co_return missing;
            const auto lasts = warms_up ? patience + now.warm_up_max : patience;
            const bool is_late = !missing.empty() && Clock::now() - begun >= lasts;
            if (is_late || claimed_->is_abandoned() || (task_.is_cancelled && !missing.empty()))
                co_return missing;
            task_.state = TaskState::recovering;
            task_.why = missing.empty() ? "" : "waits for " + missing;
            task_.patience_ms = patience.count();
            claimed_->report();
            co_await pause(next_look(Clock::now() - begun));
        }
    }

    // A host waits only for what served before, so `done` alone would hide that nothing was mended.
    void warn_if_still_out() {
        if (task_.batch == 0 || command_.recovery.count() == 0 || !task_.warning.empty()) return;
        const auto broken = options_.find_serving(std::nullopt, {}).broken;
        if (is_recovery())
            task_.warning = "no instance of " + task_.services.front() +
                            " serves here yet; none did before, so the job does not wait for one";
        else if (task_.services.empty() && !broken.empty())
            task_.warning = "no instance of " + *broken.begin() + " serves on any host";
    }

    // Returns a service of the job that would be left without an instance on any host; empty: there is
    // none. A job that names no service is taken to be for those of this host, if none of them serves.
    [[nodiscard]] std::string find_dead_service() const {
        if (!task_.is_last || task_.is_forced || command_.recovery.count() == 0) return {};
        const auto& chosen = task_.services;
        const auto now = options_.find_serving(std::nullopt, chosen);
        const auto is_excused = [&](const std::string& name) {
            const auto stopped = stopped_.find(name);
            return now.elsewhere.contains(name) ||
                   (stopped != stopped_.end() && Clock::now() < stopped->second);
        };
        if (is_recovery() && std::ranges::none_of(chosen, is_excused)) return chosen.front();
        for (const auto& name : now.broken) {
            const bool is_chosen =
                chosen.empty() ? now.instances.empty() : std::ranges::count(chosen, name) > 0;
            if (is_chosen && !is_excused(name)) return name;
        }
        return {};
    }

    // All hosts have had their turn, so this delays no recovery. Returns why it has failed.
    coord::Task<std::string> await_any_instance() {
        const auto begun = Clock::now();
        while (!claimed_->is_abandoned()) {
            const auto service = find_dead_service();
            if (service.empty()) break;
            const auto what = "an instance of " + service + " on any host";
            if (task_.is_cancelled) co_return "did not wait for " + what;
            if (Clock::now() - begun >= command_.recovery)
                co_return "waited " + net::short_duration(command_.recovery) + " in vain for " +
                    what;
            permit_.release();
            task_.state = TaskState::recovering;
            task_.why = "waits for " + what;
            task_.patience_ms = command_.recovery.count();
            claimed_->report();
            co_await pause(next_look(Clock::now() - begun));
        }
        co_return std::string();
    }

    // The host keeps its place in the batch, so that clients find it again before the next one goes.
    coord::Task<void> await_pause() {
        const auto begun = Clock::now();
        const auto end = begun + task_.pause;
        while (Clock::now() < end && !task_.is_cancelled && !claimed_->is_abandoned()) {
            task_.state = TaskState::recovering;
            task_.why = "pauses for " + net::short_duration(task_.pause);
            claimed_->report();
            co_await pause(
                std::min<Clock::duration>(end - Clock::now(), next_look(Clock::now() - begun)));
        }
    }

    coord::Task<void> recover() {
        const auto error = task_.memo[ended_key];
        const auto patience = error.empty()
                                  ? command_.recovery
                                  : std::min(command_.recovery, options_.recovery_after_failure);
        const auto missing = co_await await_services(patience, command_.reboots && error.empty());
        if (claimed_->is_abandoned()) co_return;
        task_.is_down = !missing.empty();
        auto why = error;
        if (task_.is_down && task_.is_cancelled)
            why += (why.empty() ? "" : "; ") + std::string("did not wait for ") + missing;
        else if (task_.is_down)
            why += (why.empty() ? "" : "; ") + std::string("waited ") +
                   net::short_duration(patience) + " in vain for " + missing;
        if (why.empty()) why = co_await await_any_instance();
        if (why.empty()) co_await await_pause();
        if (claimed_->is_abandoned()) co_return;
        if (why.empty()) warn_if_still_out();
        const auto failure = task_.is_cancelled ? TaskState::cancelled : TaskState::failed;
        end(why.empty() ? TaskState::done : failure, why);
        permit_.release();  // before the next host has its task
        if (co_await claimed_->commit()) co_await run_.call(RunVerb::release);
    }

    const CommandHandlerOptions& options_;
    const gate::Gate& gate_;
    std::map<std::string, Clock::time_point>& stopped_;
    std::shared_ptr<ClaimedTask> claimed_;
    HostTask& task_;
    LaunchedRun run_;
    CommandConfig command_;  // with its defaults if the host allows it no more
    boost::asio::steady_timer pause_;
    TaskPermit permit_;
    Serving before_;  // empty in a later process
    bool has_rebooted_ = false;
};

CommandHandler::CommandHandler(boost::asio::io_context& io,
                               Launcher& launcher,
                               gate::Gate& gate,
                               CommandHandlerOptions options)
    : io_(io), launcher_(launcher), gate_(gate), options_(std::move(options)) {}

coord::Task<void> CommandHandler::perform(std::shared_ptr<ClaimedTask> claimed) {
    Run run(*this, std::move(claimed));
    co_await run.perform();
}

coord::Task<void> CommandHandler::resume(std::shared_ptr<ClaimedTask> claimed) {
    Run run(*this, std::move(claimed));
    co_await run.resume();
}

std::vector<Offer> CommandHandler::offers() const {
    std::vector<Offer> offers;
    for (const auto& command : options_.commands)
        offers.push_back({command_kind, command.name, command.params, command.reboots});
    return offers;
}

}  // namespace agent::jobs
