#pragma once
// Finds faults of a host itself, and lists them with the problems of the agent's parts.
//
// Fed by:  HostWatch.
// Read by: Registrar, which publishes the list with the node; Picture, on every agent.
// Thread:  any; pure functions.
// Holds:   a text has no figures that change all the time, and a condition near its limit does not
//          come and go: so the node's znode is rarely written.

#include "agent/base/model/service.hpp"
#include "agent/status/overview/host_facts.hpp"
#include "coord/base/metrics.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

using Conditions = std::map<std::string, std::string>;  // texts by the names of problems

using agent::disk_is_full;
using agent::repair_has_failed;

struct HostNotes {
    std::vector<host::Disk> disks = {};
    std::int64_t clock_ahead_ms = 0;          // of the core's clock; negative: behind
    std::vector<coord::Metric> metrics = {};  // for certificates, backups and the core's disk
    std::int64_t now_ms = 0;                  // since 1970
    std::chrono::milliseconds backup_age{0};  // of the newest one; zero if there is none
};

// Returns 0 if there is none of this name.
double find_metric(const std::vector<coord::Metric>& metrics, std::string_view name);

// `before`: the result of the last call.
Conditions note_conditions(const HostNotes& notes, const Conditions& before);

// Returns the conditions and the problems of the parts as they are published: the worst first, within
// their limits, and each with the time at which it began. `before`: the result of the last call.
Problems list_problems(const Conditions& conditions,
                       Problems of_parts,
                       const Problems& before,
                       std::int64_t now_ms);
// For NodeRecord::conditions.
Conditions sum_up(const Problems& problems);

// Returns the problems of a host of any release. `since_ms` is for those that have no time.
Problems problems_of(const NodeRecord& host, std::int64_t since_ms = 0);
// Whether the problem is one of the host itself, so that its texts name no service.
bool is_of_host(const Problem& problem);

}  // namespace agent::overview
