#pragma once
// A service unit of systemd, and the reports about units.
//
// Fed by:  KnownUnits.
// Read by: sources/systemd_units.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace agent::host {

struct Unit {
    std::string name;                // "web@1.service"
    std::string active_state;        // "active", "deactivating", …
    std::string result;              // why it failed: "exit-code", "signal", "timeout", …
    int exit_status = 0;             // the exit code or the signal of its process
    std::string control_group;       // as of load or look_at()
    std::vector<std::string> files;  // its unit file and its drop-ins; later ones win
    std::string type = {};           // "simple", "notify", …
    std::string program = {};        // of its ExecStart=, the last one
    bool has_job = false;            // systemd has been told to start or stop it
    bool was_stopped = false;        // it has failed, but it was stopped on purpose
    bool awaits_restart = false;     // its process has ended, and RestartSec= runs
    bool may_restart = false;        // it has just ended; systemd has not yet said what follows
    std::uint64_t started_us = 0;    // when its last start began, by the monotonic clock
    std::vector<std::string> aliases = {};  // its other names: "mysql.service"
};

struct UnitReports {
    std::function<void(const Unit&)> loaded;  // its files may have changed
    std::function<void(const Unit&)> changed;
    std::function<void(const std::string& name)> unloaded;
    std::function<void()> listed;   // all units were reported
    std::function<void()> settled;  // all reports so far have been made
};

}  // namespace agent::host
