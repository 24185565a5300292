#pragma once
// Runs every check of this agent on its interval, applies the thresholds, and reports.
//
// Fed by:  Registrar, with each check that is new, gone or defined differently.
// Read by: Registrar, through `report`.
// Thread:  agent.
// Holds:   a check has at most one scheduled run at a time, and at most `running_max` run at once.
//          The first run is at a random point within the interval, and within 1 s for a new check. A
//          check with an unchanged definition keeps its schedule and its counts. A check that is
//          not allowed to run, or whose run throws, is critical, and its output says why.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/sandbox.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/checks/check_state.hpp"
#include "agent/discovery/checks/quarantine.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::checks {

class CheckTls;
class Probe;

struct CheckRunnerOptions {
    bool run_scripts_of_api = true;     // checks.enable_script_checks
    bool run_scripts_of_config = true;  // checks.enable_local_script_checks
    host::Sandbox sandbox = {};         // scripts run in it, too
    Quarantine* quarantine = nullptr;   // outlives the runner; null: none
    std::size_t running_max = 256;      // further checks wait, and are counted
    std::uint64_t seed = 0;             // of the jitter; 0: random
    // Returns how long a new TTL check has until it expires. Empty: its whole TTL.
    std::function<std::chrono::milliseconds(const std::string& check_id)> ttl_left = {};
    // For alias and docker checks, which need other parts of the agent. It returns null for a docker
    // check in a program without the module for containers.
    std::function<std::unique_ptr<Probe>(const CheckDefinition&)> make_other_probe = {};
    // A shorter interval is raised to this. A shorter time to deregister becomes a minute.
    std::chrono::milliseconds interval_min = check_time_min;
    std::chrono::milliseconds deregister_after_min = check_time_min;
    std::chrono::milliseconds deregister_retry{30'000};  // after a failed deregistration
    const CheckTls* tls = nullptr;  // outlives the runner; null: the system's authorities
};

struct CheckReports {
    // A check's health or output changed.
    std::function<void(const std::string& check_id, CheckStatus status)> status;
    // A check was critical for longer than its deregister_critical_after.
    std::function<void(const std::string& service_id)> deregister;
};

class CheckRunner {
public:
    static constexpr bool has_no_problems = true;

    CheckRunner(boost::asio::io_context& io,
                host::Programs& programs,
                CheckRunnerOptions options,
                CheckReports reports);
    ~CheckRunner();
    CheckRunner(const CheckRunner&) = delete;
    CheckRunner& operator=(const CheckRunner&) = delete;

    // Runs the check, instead of another with its id.
    void put(const Check& check);
    void remove(const std::string& check_id);
    void suspend(const std::string& check_id);  // The same, but its crashes are not forgotten.
    // Takes the reported status of a TTL check, whose time to live starts again, or of a systemd
    // check.
    void reported(const std::string& check_id, CheckStatus status = {Health::passing, {}});
    // Whether the last run of the check timed out, or its reports did not come in time.
    [[nodiscard]] bool timed_out(const std::string& check_id) const;
    // Whether a run that began at `since` or later has found the check not critical, or has left its
    // instance without its tag. True for checks that are not run at intervals.
    [[nodiscard]] bool has_passed(const std::string& check_id,
                                  std::chrono::steady_clock::time_point since) const;
    // The same. If not, the check runs now, but once a second at most.
    bool confirm(const std::string& check_id, std::chrono::steady_clock::time_point since);
    // For a program that has just started. Checks that are critical, or become so, get extra runs
    // for a while. An extra run that fails does not count, and does not move the next regular one.
    void retry_early(const std::vector<std::string>& check_ids);
    // For how long the next check has been waiting because too many are running.
    [[nodiscard]] std::chrono::steady_clock::duration delay() const;
    // Waits until a run of any check has ended.
    coord::Task<void> await_run(std::chrono::steady_clock::time_point deadline);
    // Runs the check once more, outside its schedule; the result does not count. A check that is
    // not polled returns its last status, and an unknown one or one with a tag passes.
    coord::Task<CheckStatus> try_once(std::string check_id);
    void stop();
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::checks
