#pragma once
// The services and checks of a file in services.d.

#include "agent/base/config/settings/repair.hpp"
#include "agent/base/model/service.hpp"

#include <vector>

namespace agent::config {

struct ServicesFile {
    std::vector<ServiceDefinition> services;
    std::vector<CheckDefinition> node_checks;  // and those whose service is declared elsewhere
    std::vector<RepairRule> repairs = {};
};

// Whether files may declare script checks: ChecksConfig::enable_local_script_checks.
enum class Scripts { allowed, refused };

}  // namespace agent::config
