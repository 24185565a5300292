#pragma once
// Decides whether something on this host is ill, and which of the allowed actions may help.
//
// Fed by:  Repairer, with the states of checks and units, and the diagnosis of agent/status/overview.
// Thread:  any; pure functions.
// Holds:   what a person has stopped or drained is left alone, and so is a unit that systemd is still
//          busy with. A rule of a service never acts on a failed check alone, and nothing restarts on
//          a full disk.

#include "agent/base/config/repairs.hpp"
#include "agent/base/host/unit.hpp"
#include "agent/status/diagnosis/diagnosis.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::repair {

enum class Condition : std::uint8_t {
    well,
    ill,
    busy,  // its unit starts or stops, or a check has not run yet
    left,  // stopped or drained on purpose
};

struct Observations {
    std::vector<Check> checks = {};  // those of the target that are registered
    const host::Unit* unit = nullptr;
    bool is_drained = false;
    bool has_full_disk = false;
};

struct Assessment {
    Condition condition{};
    std::vector<std::string> failed_checks = {};
    diagnosis::Complaint first_failure = {};
    bool has_unit_failed = false;
    std::chrono::milliseconds interval{};  // of the slowest check
};

Assessment assess(const config::Repairable& repairable, const Observations& observed);

struct ChosenAction {
    std::string action = {};  // empty: none can help
    // The host itself proves that the target serves no client, so neither a wrong check nor the
    // network can be the cause.
    bool is_evident = false;
    bool is_urgent = false;  // waiting will not make the fault go away
};

ChosenAction choose_action(const config::Repairable& repairable,
                           const Assessment& assessment,
                           bulletins::FindingKind finding,
                           const diagnosis::Sighting& saw);

// Returns why faults may have a cause outside their hosts; empty: nothing suggests that.
std::string find_common_cause(const std::vector<bulletins::Finding>& findings,
                              std::size_t ill_hosts,
                              std::size_t hosts);

}  // namespace agent::repair
