#pragma once
// Runs a program as a transient unit of systemd, and reads its output from the journal.
//
// Fed by:  the root helper.
// Thread:  one that may wait; each object has its own connection to systemd.
// Holds:   systemd passes each argument on as it is. A unit that has ended stays until release(),
//          or until the host boots, so a second start() with its name fails. Nobody can
//          restart it. A timeout and stop() end all its processes; those that a program leaves
//          behind go on, after release() in a scope with the unit's name.
// Fails:   an error message from systemd.
// Source:  org.freedesktop.systemd1(5), systemd.service(5), systemd.unit(5), sd-journal(3).

#include "coord/base/parsed.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

struct sd_bus;

namespace agent::host {

struct UnitToRun {
    std::string description;
    std::vector<std::string> args;  // the program first
    std::string user;
    std::vector<std::string> environment;  // "NAME=value"
    std::chrono::milliseconds timeout;
    std::chrono::milliseconds stop_patience;  // between SIGTERM and SIGKILL
    std::uint64_t memory_max = 0;             // 0: no limit, like the next two
    std::uint64_t tasks_max = 0;
    unsigned cpu_percent_max = 0;
};

struct UnitRun {
    bool is_loaded = false;
    bool is_running = false;
    std::string result = {};  // "success", "exit-code", "signal", "timeout", "oom-kill", …
    bool has_exited = false;  // by itself; otherwise `status` is a signal
    int status = 0;
};

struct UnitOutput {
    std::string text = {};  // the end of it
    std::size_t bytes = 0;
    std::string cursor = {};
};

class TransientUnit {
public:
    explicit TransientUnit(std::string name);

    // These three return an error message; empty if systemd has accepted the request.
    std::string start(const UnitToRun& unit);
    std::string stop();
    std::string release();
    coord::Parsed<UnitRun> look();

private:
    [[nodiscard]] std::string stem() const;  // the name without ".service"
    std::string move_daemons();

    std::string name_;
    std::unique_ptr<::sd_bus, ::sd_bus* (*)(::sd_bus*)> bus_;  // null: systemd is unreachable
};

// Returns how often systemd has restarted all programs without the kernel. Before version 256 that is
// always 0. Returns nothing if systemd does not answer.
std::optional<std::uint32_t> count_soft_reboots();

// Returns what the unit has written after `cursor`; empty: from its start. With a flood of output, it
// skips to the end.
UnitOutput
read_unit_output(const std::string& unit, const std::string& cursor, std::size_t bytes_max);

}  // namespace agent::host
