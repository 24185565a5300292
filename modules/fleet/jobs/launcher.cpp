#include "modules/fleet/jobs/launcher.hpp"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <utility>

namespace agent::jobs {

LaunchedRun::LaunchedRun(boost::asio::io_context& io,
                         Launcher& launcher,
                         RunRequest request,
                         std::function<bool()> is_abandoned)
    : launcher_(launcher),
      request_(std::move(request)),
      is_abandoned_(std::move(is_abandoned)),
      pause_(io) {}

coord::Task<RunStatus> LaunchedRun::call(RunVerb verb) {
    request_.verb = verb;
    return launcher_.call(request_);
}

coord::Task<void> LaunchedRun::pause(std::chrono::steady_clock::time_point begun) {
    pause_.expires_after(next_look(std::chrono::steady_clock::now() - begun));
    co_await pause_.async_wait(coord::use_tuple);
}

coord::Task<RunStatus> LaunchedRun::look() {
    constexpr std::chrono::minutes silence_max{1};
    const auto begun = std::chrono::steady_clock::now();
    for (;;) {
        auto status = co_await call(RunVerb::look);
        if (!status.cursor.empty()) request_.cursor = status.cursor;
        const bool is_late = std::chrono::steady_clock::now() - begun > silence_max;
        if (status.state != RunState::unreachable || is_late || is_abandoned_()) co_return status;
        co_await pause(begun);
    }
}

coord::Task<RunStatus> LaunchedRun::follow(std::function<void(const RunStatus&)> heard,
                                           std::function<bool()> is_cancelled) {
    const auto begun = std::chrono::steady_clock::now();
    auto at_stop = RunState::unreachable;
    for (;;) {
        co_await pause(begun);
        if (at_stop == RunState::unreachable && is_cancelled()) {
            const auto stopped = co_await call(RunVerb::stop);
            at_stop = stopped.state;
        }
        auto status = co_await look();
        if (at_stop == RunState::running && status.state == RunState::ended) {
            if (status.error == timed_out) status.error = describe_exit(std::nullopt, SIGKILL);
            if (status.error.empty()) status.error = "stopped";  // It has caught SIGTERM.
        }
        heard(status);
        if (status.state != RunState::running || is_abandoned_()) co_return status;
    }
}

coord::Task<RunStatus>
run_to_end(boost::asio::io_context& io, Launcher& launcher, RunRequest request) {
    LaunchedRun run(io, launcher, std::move(request));
    auto status = co_await run.call(RunVerb::start);
    if (status.state != RunState::running) co_return status;
    std::string output;
    std::int64_t bytes = 0;
    const auto collect = [&](const RunStatus& news) { add_output(output, bytes, news); };
    const auto never = [] { return false; };
    status = co_await run.follow(collect, never);
    co_await run.call(RunVerb::release);
    status.output = std::move(output);
    status.output_bytes = bytes;
    co_return status;
}

void add_output(std::string& output, std::int64_t& bytes, const RunStatus& news) {
    const bool has_gap = std::cmp_greater(news.output_bytes, news.output.size());
    if (has_gap) output.clear();
    output += news.output;
    output.erase(0, output.size() - std::min(output.size(), output_bytes_max));
    bytes += news.output_bytes;
}

std::chrono::milliseconds next_look(std::chrono::steady_clock::duration running) {
    using std::chrono::milliseconds;
    return std::clamp(
        std::chrono::duration_cast<milliseconds>(running) / 4, milliseconds(10), milliseconds(500));
}

std::string describe_exit(std::optional<std::uint32_t> exit_code, int signal) {
    if (exit_code) return *exit_code == 0 ? "" : "exit code " + std::to_string(*exit_code);
    const auto* const name = ::sigabbrev_np(signal);
    return name == nullptr ? "ended by signal " + std::to_string(signal)
                           : std::string("ended by SIG") + name;
}

}  // namespace agent::jobs
