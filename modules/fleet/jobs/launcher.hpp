#pragma once
// Starts the commands that this host allows, and looks after them.
//
// Fed by:  CommandHandler, for jobs; repair.
// Thread:  agent.
// Holds:   a request names a command and its parameters. The program, its user and its limits come
//          from this host's configuration, if no other user can change that.
// Fails:   RunStatus::error.

#include "coord/base/async.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace agent::jobs {

// Between SIGTERM and SIGKILL, when a command is cancelled or has timed out.
inline constexpr std::chrono::seconds stop_patience{5};
// The error of a unit that has outlasted its timeout, or `stop_patience` after a stop.
inline constexpr std::string_view timed_out = "timed out";

enum class RunVerb : std::uint8_t {
    check,  // whether `start` would be refused
    start,
    look,
    stop,     // returns `running` if there was something to stop
    release,  // forget a run that has ended; processes that it has left behind go on
};
constexpr std::array<std::string_view, 5> words(RunVerb) {
    return {"check", "start", "look", "stop", "release"};
}

struct RunRequest {
    RunVerb verb{};
    std::string id =
        {};  // of this run alone: "job-" or "repair-", then small letters, digits, hyphens
    std::string command = {};
    Params params = {};
    Number job = 0;           // for $ROSTER_JOB and $ROSTER_PROGRESS; 0: none
    std::string cursor = {};  // of the last status: `look` returns the output since then

    bool operator==(const RunRequest&) const = default;
};

enum class RunState : std::uint8_t {
    unreachable,  // the root helper or systemd has not answered: ask again
    refused,
    missing,  // there is no such run
    running,
    ended,
};
constexpr std::array<std::string_view, 5> words(RunState) {
    return {"unreachable", "refused", "missing", "running", "ended"};
}

struct RunStatus {
    RunState state{};
    std::string error = {};  // for `ended`: empty if the command has succeeded
    std::optional<std::uint32_t> exit_code = {};
    std::string output = {};        // the end of what is new
    std::int64_t output_bytes = 0;  // that are new
    std::string cursor = {};
    std::string boot = {};                           // differs after each boot of the host
    std::optional<std::uint32_t> soft_reboots = {};  // since that boot; 0.3.0 does not send it

    bool operator==(const RunStatus&) const = default;
};

constexpr auto fields_of(const RunRequest*) {
    return std::tuple{
        Field{&RunRequest::verb, {.znode = "verb"}},
        Field{&RunRequest::id, {.znode = "id"}},
        Field{&RunRequest::command, {.znode = "command"}},
        Field{&RunRequest::params, {.znode = "params"}},
        Field{&RunRequest::job, {.znode = "job"}},
        Field{&RunRequest::cursor, {.znode = "cursor"}},
    };
}
constexpr auto fields_of(const RunStatus*) {
    return std::tuple{
        Field{&RunStatus::state, {.znode = "state"}},
        Field{&RunStatus::error, {.znode = "error"}},
        Field{&RunStatus::exit_code, {.znode = "exitCode"}},
        Field{&RunStatus::output, {.znode = "output"}},
        Field{&RunStatus::output_bytes, {.znode = "outputBytes"}},
        Field{&RunStatus::cursor, {.znode = "cursor"}},
        Field{&RunStatus::boot, {.znode = "boot"}},
        Field{&RunStatus::soft_reboots, {.znode = "softReboots"}},
    };
}

class Launcher {
public:
    virtual ~Launcher() = default;
    virtual coord::Task<RunStatus> call(RunRequest request) = 0;
};

// One run of a command, as its caller sees it.
class LaunchedRun {
public:
    // `request`: without a verb. `is_abandoned`: the caller no longer needs the result.
    LaunchedRun(
        boost::asio::io_context& io,
        Launcher& launcher,
        RunRequest request,
        std::function<bool()> is_abandoned = [] { return false; });

    coord::Task<RunStatus> call(RunVerb verb);
    // Asks until the launcher answers, for a minute at most. The status has the new output.
    coord::Task<RunStatus> look();
    // Looks until the command no longer runs, and passes each status to `heard`. Stops the command
    // when `is_cancelled` says so.
    coord::Task<RunStatus> follow(std::function<void(const RunStatus&)> heard,
                                  std::function<bool()> is_cancelled);

private:
    coord::Task<void> pause(std::chrono::steady_clock::time_point begun);

    Launcher& launcher_;
    RunRequest request_;  // with the last cursor
    std::function<bool()> is_abandoned_;
    boost::asio::steady_timer pause_;
};

// Starts the command, waits for its end, and releases it. The status has the end of its output.
coord::Task<RunStatus>
run_to_end(boost::asio::io_context& io, Launcher& launcher, RunRequest request);

// Adds new output to what is known, and keeps the end.
void add_output(std::string& output, std::int64_t& bytes, const RunStatus& news);
// How long to wait before the next look at a command that has run for this time.
std::chrono::milliseconds next_look(std::chrono::steady_clock::duration running);
// "exit code 3", or without one "ended by SIGKILL"; empty for success.
std::string describe_exit(std::optional<std::uint32_t> exit_code, int signal);

}  // namespace agent::jobs
