#pragma once
// Jobs, each host's task in them, and what hosts offer to do: the records, and their znodes.
//
//   /roster/orders/<number>          a Job; only agents of servers write it
//   /roster/turns/<node>             the Offers of a host, which writes them
//   /roster/turns/<node>/<number>    a HostTask; the master creates it, the host claims it
//
// The paths and keys say "order" for a job and "turn" for a task, as all releases expect.
//
// Thread:  any; these are values.
// Fails:   decoding returns an error message for a malformed or oversized record.

#include "agent/base/model/fields.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::jobs {

inline constexpr std::string_view jobs_root = "/roster/orders";
inline constexpr std::string_view tasks_root = "/roster/turns";

inline constexpr std::size_t job_bytes_max = 900U << 10U;
inline constexpr std::size_t task_bytes_max = 96U << 10U;
inline constexpr std::size_t offers_bytes_max = 256U << 10U;
inline constexpr std::size_t hosts_max = 10'000;  // of one job
inline constexpr std::size_t params_max = 16;
inline constexpr std::size_t param_bytes_max = 256;
inline constexpr std::size_t output_bytes_max = 4096;  // the last ones are kept
inline constexpr std::size_t why_bytes_max = 1024;

using Number = std::uint32_t;  // of a job; the first is 1
using Params = std::map<std::string, std::string>;

enum class JobState : std::uint8_t { running, done, failed, cancelled };
constexpr std::array<std::string_view, 4> words(JobState) {
    return {"running", "done", "failed", "cancelled"};
}

// New content for a znode that exists.
struct Write {
    std::string path = {};
    std::string data = {};

    bool operator==(const Write&) const = default;
};

// Every step but the last is a vote: all hosts take it at once, and the job goes on only if all
// have done it. `batch` and `stops_on_failure` apply to the last step.
struct Job {
    std::string id = {};    // a UUID
    std::string kind = {};  // selects the TaskHandler on each host: "command", "files"
    std::string name = {};  // of the command or the set
    Params params = {};
    std::vector<std::string> steps = {};  // at least one
    std::vector<std::string> hosts = {};
    std::vector<std::string> away = {};  // chosen, but without an agent: they get no task
    std::uint32_t batch = 0;             // hosts that act at the same time; 0: all
    // Places in `hosts`. The hosts of a group must not act all at once: they are servers of the core,
    // or have all instances of a service.
    std::vector<std::vector<std::uint32_t>> groups = {};
    bool stops_on_failure = false;
    std::vector<Write> decision = {};  // committed when the last of several steps begins
    std::string by = {};               // "user deploy on host1"
    std::string reason = {};
    // These change while it runs:
    std::uint32_t step = 0;
    JobState state{};
    std::string why = {};  // it has failed
    std::string cancelled_by = {};
    // Hosts without an agent whose zone, tags or metadata would decide. They are not chosen.
    std::vector<std::string> left_out = {};
    bool is_forced = false;                  // the gate only warns
    std::vector<std::string> services = {};  // by which the hosts were chosen, in lower case
    std::chrono::milliseconds pause{0};      // A host that is done keeps its place for this long.

    bool operator==(const Job&) const = default;
};

enum class TaskState : std::uint8_t {
    waiting,     // for its batch
    ordered,     // the host may claim it
    running,     // the host has claimed it
    recovering,  // the work is done, and the host's services do not serve yet
    done,
    failed,
    refused,    // the host does not allow it
    lost,       // the host never claimed it, so nothing was done
    unknown,    // the host claimed it, and has not reported the result
    cancelled,  // somebody stopped it while it ran
    skipped,    // the job ended before it
};
constexpr std::array<std::string_view, 11> words(TaskState) {
    return {"waiting",
            "ordered",
            "running",
            "recovering",
            "done",
            "failed",
            "refused",
            "lost",
            "unknown",
            "cancelled",
            "skipped"};
}
constexpr bool is_claimed(TaskState state) {
    return state == TaskState::running || state == TaskState::recovering;
}
constexpr bool is_over(TaskState state) { return state >= TaskState::done; }

// One step of a job on one host. The next step replaces it.
struct HostTask {
    // From the master:
    std::string job = {};  // its id
    std::string kind = {};
    std::string name = {};
    Params params = {};
    std::string step = {};
    std::string by = {};
    std::int64_t fence = 0;  // of the master that gave it
    bool is_cancelled = false;
    // From the host, or from the master if the host is silent:
    TaskState state = TaskState::ordered;
    std::string why = {};
    std::optional<std::uint32_t> exit_code = {};
    std::string output = {};
    std::int64_t output_bytes = 0;  // in total
    std::int64_t patience_ms = 0;   // how long the host may be away while it acts
    bool is_down = false;           // services that it took out of service have not come back
    Params memo = {};               // what the host needs to go on after a restart of its agent
    // For the gate. The master copies these from the job; one of release 0.3.0 does not.
    std::uint32_t batch = 0;
    bool is_forced = false;
    std::vector<std::string> services = {};
    bool is_last = false;  // of a job with a batch: no host gets its task later
    // From the host:
    bool waits = false;        // it has no permit yet: see `why`. The master sets it first
    std::string warning = {};  // why the gate would have stopped it, or what is still out
    std::chrono::milliseconds pause{0};  // from the master, as in Job

    bool operator==(const HostTask&) const = default;
};

// Something that a host can do in a job.
struct Offer {
    std::string kind = {};
    std::string name = {};
    Params params = {};  // their patterns
    bool reboots = false;

    bool operator==(const Offer&) const = default;
};
struct Offers {
    std::vector<Offer> offers = {};

    [[nodiscard]] bool has(std::string_view kind, std::string_view name) const;
    bool operator==(const Offers&) const = default;
};

// clang-format off
constexpr auto fields_of(const Write*) {
    return std::tuple{
        Field{&Write::path, {.znode = "path"}},
        Field{&Write::data, {.znode = "data"}},
    };
}
constexpr auto fields_of(const Job*) {
    return std::tuple{
        Field{&Job::id, {.znode = "id"}},
        Field{&Job::kind, {.consul = "Kind", .znode = "kind"}},
        Field{&Job::name, {.consul = "Name", .znode = "name"}},
        Field{&Job::params, {.consul = "Params", .znode = "params"}},
        Field{&Job::steps, {.consul = "Steps", .znode = "steps"}},
        Field{&Job::hosts, {.znode = "hosts"}},
        Field{&Job::away, {.consul = "Away", .znode = "away"}},
        Field{&Job::left_out, {.consul = "LeftOut", .znode = "leftOut"}},
        Field{&Job::batch, {.consul = "Batch", .znode = "batch"}},
        Field{&Job::groups, {.znode = "groups"}},
        Field{&Job::stops_on_failure, {.consul = "StopOnFailure", .znode = "stopOnFailure"}},
        Field{&Job::decision, {.znode = "decision"}},
        Field{&Job::by, {.consul = "By", .znode = "by"}},
        Field{&Job::reason, {.consul = "Reason", .znode = "reason"}},
        Field{&Job::step, {.znode = "step"}},
        Field{&Job::state, {.consul = "State", .znode = "state"}},
        Field{&Job::why, {.consul = "Why", .znode = "why"}},
        Field{&Job::cancelled_by, {.consul = "CancelledBy", .znode = "cancelledBy"}},
        Field{&Job::is_forced, {.consul = "Force", .znode = "force"}},
        Field{&Job::services, {.znode = "services"}},
        Field{&Job::pause, {.consul = "Pause", .znode = "pause"}, {.optional = true}},
    };
}
constexpr auto fields_of(const HostTask*) {
    return std::tuple{
        Field{&HostTask::job, {.znode = "order"}},
        Field{&HostTask::kind, {.znode = "kind"}},
        Field{&HostTask::name, {.znode = "name"}},
        Field{&HostTask::params, {.znode = "params"}},
        Field{&HostTask::step, {.consul = "Step", .znode = "step"}},
        Field{&HostTask::by, {.znode = "by"}},
        Field{&HostTask::fence, {.znode = "fence"}},
        Field{&HostTask::is_cancelled, {.znode = "cancelled"}},
        Field{&HostTask::state, {.consul = "State", .znode = "state"}},
        Field{&HostTask::why, {.consul = "Why", .znode = "why"}},
        Field{&HostTask::exit_code, {.consul = "ExitCode", .znode = "exitCode"}},
        Field{&HostTask::output, {.consul = "Output", .znode = "output"}},
        Field{&HostTask::output_bytes, {.consul = "OutputBytes", .znode = "outputBytes"}},
        Field{&HostTask::patience_ms, {.znode = "patience"}},
        Field{&HostTask::is_down, {.znode = "down"}},
        Field{&HostTask::memo, {.znode = "memo"}},
        Field{&HostTask::batch, {.znode = "batch"}},
        Field{&HostTask::is_forced, {.znode = "force"}},
        Field{&HostTask::services, {.znode = "services"}},
        Field{&HostTask::is_last, {.znode = "last"}},
        Field{&HostTask::waits, {.znode = "waits"}},
        Field{&HostTask::warning, {.consul = "Warning", .znode = "warning"}},
        Field{&HostTask::pause, {.znode = "pause"}},
    };
}
constexpr auto fields_of(const Offer*) {
    return std::tuple{
        Field{&Offer::kind, {.znode = "kind"}},
        Field{&Offer::name, {.consul = "Name", .znode = "name"}},
        Field{&Offer::params, {.consul = "Params", .znode = "params"}},
        Field{&Offer::reboots, {.znode = "reboots"}},
    };
}
constexpr auto fields_of(const Offers*) {
    return std::tuple{Field{&Offers::offers, {.znode = "offers"}}};
}
// clang-format on

std::string encode(const Job& job);
std::string encode(HostTask task);  // cuts its texts to their limits
std::string encode(const Offers& offers);
Parsed<Job> decode_job(std::string_view json);
Parsed<HostTask> decode_task(std::string_view json);
Parsed<Offers> decode_offers(std::string_view json);  // empty: there are none

// Returns the end of an output, with a question mark for each byte that is not UTF-8. So readers can
// find the new part by counting bytes.
std::string output_as_text(std::string_view output);

// Whether an agent of this version takes tasks, and whether its server guards the znodes.
bool knows_jobs(const std::string& version);

std::string job_path(Number number);
std::string offers_path(std::string_view node);
std::string task_path(std::string_view node, Number number);
// Reads the name of such a znode, or what somebody has typed.
std::optional<Number> parse_number(std::string_view text);

template <Worded T>
constexpr std::string_view word(T value) {
    return words(value).at(static_cast<std::size_t>(value));
}

}  // namespace agent::jobs
