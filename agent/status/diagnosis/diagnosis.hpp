#pragma once
// Names the cause of a problem from what witnesses have seen: the agent of the ill host, and agents
// of other hosts that tried its ports.
//
// Fed by:  Investigation, with the reports of all witnesses.
// Thread:  any; pure functions.
// Holds:   a cause says only what was seen: a process has ended only if systemd says so, and it is
//          unknown why a port is unreachable. Without evidence for a better cause, the check's own
//          words remain. If half of the hosts disappear, nothing is concluded about them: the
//          network of this side may have failed.

#include "agent/base/host/unit.hpp"
#include "agent/base/model/check.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::diagnosis {

// The result of a TCP connection to a port.
enum class Port : std::uint8_t { untried, open, refused, silent };
constexpr std::array<std::string_view, 4> words(Port) {
    return {"untried", "open", "refused", "silent"};
}

// `killed`: from outside, by a signal or for memory. A full disk cannot have caused that.
enum class Process : std::uint8_t { unknown, runs, ended, killed };
constexpr std::array<std::string_view, 4> words(Process) {
    return {"unknown", "runs", "ended", "killed"};
}

// A witness's findings about an ill instance, or a lost host.
struct Sighting {
    std::string service = {};  // empty: the host itself
    std::string instance = {};
    std::string host = {};
    Port port{};
    // Only from the host's own agent:
    Process process{};
    std::string end = {};        // how the process ended: "exit code 1", "killed for memory"
    std::string full_disk = {};  // "the disk of /var is full"; empty: none is
    bool has_queue = false;      // connections wait, because the process accepts none
    bool is_late = false;        // its check timed out
    std::uint32_t asked = 0;     // the port that was tried; 0: none is registered
    std::string tried = {};      // by repair, in vain: "restart 3 times"
    // Not reported to other hosts:
    bool is_port_checked = false;  // a failed check connects to the registered port
    bool is_port_unused = false;   // it refuses connections, and no TCP or UDP socket here has it

    bool operator==(const Sighting&) const = default;
};

constexpr auto fields_of(const Sighting*) {
    return std::tuple{
        Field{&Sighting::service, {.znode = "service"}},
        Field{&Sighting::instance, {.znode = "instance"}},
        Field{&Sighting::host, {.znode = "host"}},
        Field{&Sighting::port, {.znode = "port"}},
        Field{&Sighting::process, {.znode = "process"}},
        Field{&Sighting::end, {.znode = "end"}},
        Field{&Sighting::full_disk, {.znode = "fullDisk"}},
        Field{&Sighting::has_queue, {.znode = "queue"}},
        Field{&Sighting::is_late, {.znode = "late"}},
        Field{&Sighting::asked, {.znode = "asked"}},
        Field{&Sighting::tried, {.znode = "tried"}},
    };
}

// The content of /roster/witnesses/<node>: what its agent has seen of ill instances and lost hosts.
struct Report {
    std::vector<Sighting> saw = {};

    bool operator==(const Report&) const = default;
};
constexpr auto fields_of(const Report*) {
    return std::tuple{Field{&Report::saw, {.znode = "saw"}}};
}
inline constexpr std::string_view witnesses_root = "/roster/witnesses";
inline constexpr std::size_t report_bytes_max = 128U << 10U;
inline constexpr std::size_t sightings_max = 200;

std::string encode(const Report& report);
Parsed<Report> decode_report(std::string_view json);

struct Testimony {
    std::string by;
    Sighting saw;
};

// Sets `process` and `end` as systemd reports them.
void look_at(const host::Unit& unit, Sighting& saw);
// Sets `is_port_checked` if this check connects to the instance's port.
void look_at(const CheckDefinition& failed, std::uint16_t port, Sighting& saw);

struct Cause {
    bulletins::FindingKind kind{};
    std::string text = {};

    bool operator==(const Cause&) const = default;
};

// The report of a failed check.
struct Complaint {
    // The last two are what the instance's own agent has seen of its listeners.
    enum class Code : std::uint8_t { other, unreachable, no_listener };

    std::string text = {};  // "check tcp: connection refused"; empty: no check has failed
    Code code = Code::other;
    std::string output = {};  // without the name of the check

    bool operator==(const Complaint&) const = default;
};
Complaint read_complaint(const Check& failed);

struct IllCase {
    Complaint check = {};
    const Sighting* own = nullptr;  // of the host's agent; null: it has said nothing
    std::vector<Testimony> others = {};
};
Cause diagnose(const IllCase& ill);

// The cause of a fault that repair has given up.
std::string describe_failure(const std::string& cause, const std::string& tried);

// The cause for a host that was lost, and did not announce that it leaves.
Cause diagnose_lost(const std::vector<Testimony>& others);

// Whether so many hosts are lost that the network of this side may have failed.
constexpr bool is_own_network(std::size_t lost, std::size_t known) {
    return lost >= 2 && 2 * lost >= known;
}

// A witness's findings, for people: "TCP port 8080 refuses connections".
std::string describe(const Sighting& saw);

}  // namespace agent::diagnosis
