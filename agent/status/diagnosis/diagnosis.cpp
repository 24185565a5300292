#include "agent/status/diagnosis/diagnosis.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <csignal>

namespace agent::diagnosis {
namespace {

// The findings of all other hosts together.
struct Outside {
    bool open = false;
    bool refused = false;
    bool silent = false;

    [[nodiscard]] bool is_closed() const { return refused || silent; }
};

Outside sum_up(const std::vector<Testimony>& others) {
    Outside sum;
    for (const auto& [by, saw] : others) {
        sum.open = sum.open || saw.port == Port::open;
        sum.refused = sum.refused || saw.port == Port::refused;
        sum.silent = sum.silent || saw.port == Port::silent;
    }
    return sum;
}

std::string name_port(const Sighting& saw) { return "port " + std::to_string(saw.asked); }

Cause name_end(const Sighting& own) {
    return {bulletins::FindingKind::process_ended,
            own.end.empty() ? "its process has ended" : "its process has ended: " + own.end};
}

// For a process that runs, as far as is known, and whose port does not refuse its own host.
Cause diagnose_reach(const Sighting& own, const Outside& outside, const std::string& check) {
    const bool answers_nothing = own.has_queue || (own.is_late && own.port != Port::silent);
    const bool is_there = own.has_queue || own.port == Port::open || own.process == Process::runs;
    if (answers_nothing && is_there)
        return {bulletins::FindingKind::hung, "its process runs, but does not answer"};
    if (own.port == Port::silent)
        return {bulletins::FindingKind::port_blocked,
                name_port(own) + " is open, but a firewall blocks it"};
    if (own.port == Port::open && outside.is_closed() && outside.open)
        return {bulletins::FindingKind::network_part,
                name_port(own) + " answers some hosts only: a part of the network has failed"};
    if (own.port == Port::open && outside.is_closed())
        return {bulletins::FindingKind::port_blocked,
                name_port(own) + " answers on its own host only: it listens on another address, or "
                                 "a firewall blocks it"};
    return {bulletins::FindingKind::check_failed, check};
}

Cause diagnose_fault(const IllCase& ill) {
    const auto& own = *ill.own;
    if (own.process == Process::killed) return name_end(own);
    if (!own.full_disk.empty()) return {bulletins::FindingKind::disk_full, own.full_disk};
    if (own.process == Process::ended) return name_end(own);
    if (own.port == Port::refused && own.process == Process::runs)
        return {bulletins::FindingKind::port_blocked,
                "its process runs, but nothing listens on " + name_port(own)};
    if (own.port == Port::refused)
        return {bulletins::FindingKind::process_ended,
                "its process has ended: nothing listens on " + name_port(own)};
    return diagnose_reach(own, sum_up(ill.others), ill.check);
}

}  // namespace

std::string encode(const Report& report) {
    return boost::json::serialize(fields_json(report, &Keys::znode));
}

Parsed<Report> decode_report(std::string_view json) {
    if (json.size() > report_bytes_max) return {std::nullopt, "it is too large"};
    auto read = decode_fields<Report>(json);
    if (read.value && read.value->saw.size() > sightings_max)
        return {std::nullopt, "it has too many entries"};
    return read;
}

// While systemd waits to start a unit again, the result is that of the process before.
void look_at(const host::Unit& unit, Sighting& saw) {
    const auto status = std::to_string(unit.exit_status);
    const bool has_failed = !unit.result.empty() && unit.result != "success";
    if (unit.active_state == "active" || !has_failed) {
        const bool is_off = unit.active_state == "inactive" || unit.active_state == "failed";
        saw.process = is_off || unit.awaits_restart ? Process::ended : Process::runs;
        return;
    }
    saw.process = Process::ended;
    if (unit.result == "oom-kill") {
        saw.process = Process::killed;
        saw.end = "killed because the memory ran out";
    } else if (unit.result == "exit-code" && unit.exit_status == 0) {
        saw.end = "another command of its unit has failed, such as ExecStartPre=";
    } else if (unit.result == "exit-code") {
        saw.end = "exit code " + status;
    } else if (unit.result == "signal" || unit.result == "core-dump") {
        const bool is_killed = unit.exit_status == SIGKILL || unit.exit_status == SIGTERM;
        saw.process = is_killed ? Process::killed : Process::ended;
        saw.end = (is_killed ? "killed by signal " : "crashed with signal ") + status;
    } else if (unit.result == "start-limit-hit") {
        saw.end = "it ended so often that systemd no longer starts it";
    } else {
        saw.end = "systemd says " + unit.result;
    }
}

Cause diagnose(const IllCase& ill) {
    if (ill.own == nullptr) return {bulletins::FindingKind::check_failed, ill.check};
    auto cause = diagnose_fault(ill);
    if (ill.own->tried.empty()) return cause;
    // A host's report is a whole sentence, which is one of its conditions as well.
    const auto& tried = ill.own->tried;
    const bool is_host = ill.own->service.empty();
    return {bulletins::FindingKind::repair_failed,
            is_host ? tried : describe_failure(cause.text, tried)};
}

std::string describe_failure(const std::string& cause, const std::string& tried) {
    return "repair has tried " + tried + ": " + cause;
}

Cause diagnose_lost(const std::vector<Testimony>& others) {
    const auto outside = sum_up(others);
    if (outside.silent && (outside.open || outside.refused))
        return {bulletins::FindingKind::network_part,
                "only some hosts reach it: a part of the network has failed"};
    if (outside.open)
        return {bulletins::FindingKind::agent_gone,
                "its agent has ended or cannot reach the core, but its services still answer"};
    if (outside.refused)
        return {bulletins::FindingKind::agent_gone,
                "the host is up, but its agent and services have ended"};
    if (outside.silent)
        return {bulletins::FindingKind::host_unreachable,
                "the host is off, or cut off from the network"};
    return {bulletins::FindingKind::host_unreachable,
            "its agent has lost contact, and no service of it could be tried"};
}

std::string describe(const Sighting& saw) {
    std::string text;
    const auto add = [&](const std::string& more) { text += (text.empty() ? "" : ", ") + more; };
    if (saw.process == Process::runs) add("the process runs");
    if (saw.process >= Process::ended) add(saw.end.empty() ? "the process has ended" : saw.end);
    if (saw.port == Port::open) add(name_port(saw) + " accepts connections");
    if (saw.port == Port::refused) add(name_port(saw) + " refuses connections");
    if (saw.port == Port::silent) add(name_port(saw) + " does not answer");
    if (!saw.full_disk.empty()) add(saw.full_disk);
    if (saw.has_queue) add("connections wait for the process");
    if (saw.is_late) add("the check timed out");
    return text;
}

}  // namespace agent::diagnosis
