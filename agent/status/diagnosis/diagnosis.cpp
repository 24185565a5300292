#include "agent/status/diagnosis/diagnosis.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/url.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <algorithm>
#include <csignal>

namespace agent::diagnosis {
namespace {

// The other hosts, by what they saw of the port: "host2, host3".
struct Outside {
    std::string open;
    std::string refused;
    std::string silent;
};

std::string join_texts(std::string first, std::string_view between, std::string_view second) {
    if (!first.empty() && !second.empty()) first += between;
    return first.append(second);
}

Outside sum_up(const std::vector<Testimony>& others) {
    Outside sum;
    for (const auto& [by, saw] : others) {
        if (saw.port == Port::open) sum.open = join_texts(sum.open, ", ", by);
        if (saw.port == Port::refused) sum.refused = join_texts(sum.refused, ", ", by);
        if (saw.port == Port::silent) sum.silent = join_texts(sum.silent, ", ", by);
    }
    return sum;
}

std::string name_port(const Sighting& saw) { return "TCP port " + std::to_string(saw.asked); }

std::string describe_port(const Sighting& saw) {
    if (saw.port == Port::untried) return {};
    if (saw.port == Port::silent) return name_port(saw) + " cannot be reached";
    return name_port(saw) + (saw.port == Port::open ? " accepts" : " refuses") + " connections";
}

// For a process that is not known to have ended. The check's own words stay, unless it only waited.
Cause diagnose_reach(const Sighting& own, const Outside& outside, const Complaint& complaint) {
    using enum bulletins::FindingKind;
    const auto& check = complaint.text;
    const auto saw = [&](const std::string& more) { return join_texts(check, "; ", more); };
    const bool runs = own.process == Process::runs;
    if (complaint.code != Complaint::Code::other) {
        const bool may_have_ended = !runs && complaint.code == Complaint::Code::no_listener;
        return {may_have_ended ? check_failed : port_blocked, complaint.output};
    }
    if (own.port == Port::refused && runs)
        return {port_blocked, saw("its process runs, but " + describe_port(own))};
    if (own.port == Port::refused) return {check_failed, check};
    if (own.has_queue) return {hung, name_port(own) + " is open, but connections are not accepted"};
    if (own.port == Port::silent)
        return {port_blocked, saw(describe_port(own) + " from its own host")};
    if (own.is_late && runs) return {hung, "its process runs, but its check times out"};
    if (own.port != Port::open) return {check_failed, check};
    if (own.is_late) return {hung, describe_port(own) + ", but its check times out"};
    const auto closed = join_texts(outside.refused, ", ", outside.silent);
    if (closed.empty()) return {check_failed, check};
    return {outside.open.empty() ? port_blocked : network_part,
            saw(name_port(own) + " can be reached from " +
                join_texts("its own host", " and ", outside.open) + ", but not from " + closed)};
}

// A full disk is not always why an instance fails, so the text has both.
Cause diagnose_fault(const IllCase& ill) {
    const auto& own = *ill.own;
    auto cause = own.process >= Process::ended
                     ? Cause{bulletins::FindingKind::process_ended,
                             join_texts("its process has ended", ": ", own.end)}
                     : diagnose_reach(own, sum_up(ill.others), ill.check);
    if (own.full_disk.empty() || own.process == Process::killed) return cause;
    return {bulletins::FindingKind::disk_full,
            join_texts(own.full_disk, "; ", own.service.empty() ? "" : cause.text)};
}

// Returns 0 unless the check connects to a TCP port.
std::uint16_t port_of_check(const CheckDefinition& check) {
    const auto& address = check.kind == CheckKind::grpc     ? check.grpc
                          : check.kind == CheckKind::h2ping ? check.h2ping
                                                            : check.tcp;
    if (check.kind != CheckKind::http)
        return net::parse_host_port(address.substr(0, address.find('/')))
            .value_or(net::HostPort{})
            .port;
    const auto url = net::parse_url(check.http);
    if (!url || url->scheme == net::Url::Scheme::unix_socket) return 0;
    return url->port;
}

bool is_crash(const host::Unit& unit) {
    constexpr std::array crashes{SIGSEGV, SIGABRT, SIGBUS, SIGFPE, SIGILL};
    return unit.result == "core-dump" ||
           std::find(crashes.begin(), crashes.end(), unit.exit_status) != crashes.end();
}

// For a unit that has failed.
void note_end(const host::Unit& unit, Sighting& saw) {
    const auto status = std::to_string(unit.exit_status);
    saw.process = Process::ended;
    if (unit.result == "oom-kill") {
        saw.process = Process::killed;
        saw.end = "killed because memory ran out";
    } else if (unit.result == "exit-code" && unit.exit_status == 0) {
        saw.end = "another command of its unit has failed, such as ExecStartPre=";
    } else if (unit.result == "exit-code") {
        saw.end = "exit code " + status;
    } else if (unit.result == "signal" || unit.result == "core-dump") {
        const bool is_killed = unit.exit_status == SIGKILL || unit.exit_status == SIGTERM;
        saw.process = is_killed ? Process::killed : Process::ended;
        saw.end = (is_crash(unit) ? "crashed with signal " : "killed by signal ") + status;
    } else if (unit.result == "start-limit-hit") {
        saw.end = "it was started so often that systemd no longer starts it";
    } else {
        saw.end = "systemd says " + unit.result;
    }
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
    const bool has_failed = !unit.result.empty() && unit.result != "success";
    const bool is_active = unit.active_state == "active";
    if (is_active || !has_failed) {
        const bool is_off = unit.active_state == "inactive" || unit.active_state == "failed";
        // A unit that starts or stops, or an active one of Type=oneshot, may have no process.
        const bool runs = is_active && unit.type != "oneshot";
        saw.process = runs ? Process::runs : Process::unknown;
        if (is_off || unit.awaits_restart) saw.process = Process::ended;
        return;
    }
    saw.process = Process::unknown;
    const bool is_being_killed = unit.result == "timeout" || unit.result == "watchdog";
    if (unit.active_state == "deactivating" && is_being_killed) return;
    note_end(unit, saw);
}

void look_at(const CheckDefinition& failed, std::uint16_t port, Sighting& saw) {
    saw.is_port_checked = saw.is_port_checked || (port != 0 && port_of_check(failed) == port);
}

Complaint read_complaint(const Check& failed) {
    using enum Complaint::Code;
    const auto& check = failed.definition;
    const auto output = verdict::quote_output(failed);
    auto code = other;
    if (check.id == std::string(reach_check_prefix) + check.service_id)
        code = output.starts_with(no_listener_output) ? no_listener : unreachable;
    return {verdict::describe(failed), code, std::string(output)};
}

Cause diagnose(const IllCase& ill) {
    if (ill.own == nullptr) return {bulletins::FindingKind::check_failed, ill.check.text};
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
    using enum bulletins::FindingKind;
    const std::string lost = "its agent has lost contact";
    const auto outside = sum_up(others);
    const auto reaching = join_texts(outside.open, ", ", outside.refused);
    if (!outside.silent.empty() && !reaching.empty())
        return {network_part,
                lost + "; the host can be reached from " + reaching + ", but not from " +
                    outside.silent};
    for (const auto port : {Port::open, Port::refused, Port::silent}) {
        const auto found = std::find_if(
            others.begin(), others.end(), [&](const auto& one) { return one.saw.port == port; });
        if (found != others.end())
            return {port == Port::silent ? host_unreachable : agent_gone,
                    lost + "; " + describe_port(found->saw)};
    }
    return {host_unreachable, lost + ", and none of its services could be probed"};
}

std::string describe(const Sighting& saw) {
    std::string text;
    const auto add = [&](const std::string& more) { text = join_texts(text, ", ", more); };
    if (saw.process == Process::runs) add("the process runs");
    if (saw.process >= Process::ended) add(saw.end.empty() ? "the process has ended" : saw.end);
    add(describe_port(saw));
    if (!saw.full_disk.empty()) add(saw.full_disk);
    if (saw.has_queue) add("connections wait for the process");
    if (saw.is_late) add("the check timed out");
    return text;
}

}  // namespace agent::diagnosis
