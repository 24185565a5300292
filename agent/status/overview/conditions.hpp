#pragma once
// Finds faults of a host itself, and faults that it will soon have, in fixed words.
//
// Fed by:  HostWatch, with what it reads every ten seconds.
// Read by: Registrar, which publishes it with the node; Picture, on every agent.
// Thread:  any; pure functions.
// Holds:   a text has no figures that change all the time, and a condition near its limit does not
//          come and go: so the node's znode is rarely written.

#include "agent/status/overview/host_facts.hpp"
#include "coord/base/metrics.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

using Conditions = std::map<std::string, std::string>;  // texts by their names below

inline constexpr std::string_view disk_is_full = "disk_full";
inline constexpr std::string_view disk_fills = "disk_nearly_full";
inline constexpr std::string_view clock_is_wrong = "clock_wrong";
inline constexpr std::string_view sink_fails = "sink_failing";
inline constexpr std::string_view configuration_is_refused = "configuration_refused";
inline constexpr std::string_view repair_has_failed = "repair_failed";
inline constexpr std::string_view certificate_ends = "certificate_ending";
inline constexpr std::string_view backup_is_late = "backup_overdue";

struct HostNotes {
    std::vector<Disk> disks = {};
    std::int64_t clock_ahead_ms = 0;  // of the core's clock; negative: behind
    std::vector<std::string> failing_sinks = {};
    std::string refused = {};                 // the first error of a configuration not in use
    std::vector<coord::Metric> metrics = {};  // for certificates, backups and the core's disk
    std::int64_t now_ms = 0;                  // since 1970
    std::string failed_repair = {};           // of something that is not a registered instance
};

// Returns 0 if there is none of this name.
double find_metric(const std::vector<coord::Metric>& metrics, std::string_view name);

// `before`: the result of the last call.
Conditions note_conditions(const HostNotes& notes, const Conditions& before);

// Whether it is a problem now; otherwise it will be one. Names of later releases are not.
bool is_wrong_now(std::string_view condition);

}  // namespace agent::overview
