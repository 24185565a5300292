#pragma once
// Checks during which the agent crashed three times. They no longer run, because the agent would
// crash at every start.
//
// Fed by:  checks/check_runner, with each run; a signal handler, at a crash.
// Read by: checks/check_runner, before each run; http and `roster quarantine`, for the list.
// Thread:  agent. The signal handler reads on the thread that crashed.
// Holds:   SIGSEGV, SIGABRT and the like count as crashes, even if systemd's watchdog sends them.
//          SIGKILL and power cuts do not. A completed run resets its check's count.
// Fails:   the constructor throws std::runtime_error; later errors are logged.

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace agent::checks {

// Counts equal lines. An incomplete last line does not count.
std::map<std::string, int> count_crashes(std::string_view notes);

class Quarantine {
public:
    static constexpr int crashes_max = 3;

    explicit Quarantine(std::filesystem::path file);
    ~Quarantine();
    Quarantine(const Quarantine&) = delete;
    Quarantine& operator=(const Quarantine&) = delete;

    // Records crashes from now on, in all Quarantines of the process.
    static void watch_crashes();

    [[nodiscard]] bool holds(const std::string& check_id) const;
    // A crash counts against the check while the returned object exists.
    [[nodiscard]] std::shared_ptr<const void> begin_run(const std::string& check_id) const;
    // Call it when a run completed, the check was deregistered or changed, or an operator restored
    // it.
    void clear(const std::string& check_id);

    [[nodiscard]] const std::map<std::string, int>& crashes() const { return crashes_; }

private:
    void open();

    std::filesystem::path file_;
    int notes_ = -1;  // The descriptor of that file keeps its number, because runs have it.
    std::map<std::string, int> crashes_;  // by check id
};

}  // namespace agent::checks
