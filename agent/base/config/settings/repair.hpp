#pragma once
// `repair` in services and checks.

#include <string>

namespace agent::config {

// `repair` in a [[service]] or [[check]]. It is no field of theirs, so no request can set it.
struct RepairRule {
    std::string service;  // its id; empty: a check of the host
    std::string check;    // its id; empty: every check of the service
    std::string action;   // "restart", or the name of a [[command]]

    bool operator==(const RepairRule&) const = default;
};

// A [[command]], as far as a rule of repair needs it.
struct RepairCommand {
    std::string name;
    bool has_params = false;
};

}  // namespace agent::config
