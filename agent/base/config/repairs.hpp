#pragma once
// Says what `repair` in this host's files allows, and for which services, checks and units.
//
// Fed by:  the services and checks of files, with their rules.
// Read by: DeclaredServices, for the part that repairs; the root helper.
// Thread:  any; pure functions.
// Holds:   a rule without a service and a check is for a full disk of the host.

#include "agent/base/config/settings/services.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

inline constexpr std::string_view restart_action = "restart";

// An instance, a check of the host, or the host's disks.
struct Repairable {
    std::string service = {};  // its name; empty: it concerns the host
    std::string id = {};       // of the instance
    std::string unit = {};     // that "restart" restarts
    std::vector<std::string> checks = {};
    std::vector<RepairRule> rules = {};  // with the ids above
};

// Returns the service's `unit`, or else that of its only systemd check; empty: it has none.
std::string unit_to_restart(const ServiceDefinition& service);

// `registered` is what has become of `declared`: it may have other ids, and more checks.
std::optional<Repairable> find_repairable(const ServiceDefinition& declared,
                                          ServiceDefinition registered,
                                          const std::vector<RepairRule>& rules);

// Leaves out the services with `unit`: those exist once for each unit that matches.
std::vector<Repairable> list_repairables(const ServicesFile& declared);

bool allows_restart(const ServicesFile& declared,
                    const std::string& unit,
                    const std::vector<std::string>& aliases = {});

}  // namespace agent::config
