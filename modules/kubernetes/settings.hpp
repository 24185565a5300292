#pragma once
// [kubernetes] of roster.toml.
//
// Thread:  any; a value.
// Holds:   a change needs a restart of the agent.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/module_sections.hpp"

#include <string>

namespace agent::kubernetes {

struct Settings {
    std::string kubeconfig = {};
    bool uses_service_account = false;
    std::string name = "kubernetes";
    std::string only_namespace = {};  // empty: all
    bool uses_node_ports = false;     // address = "node"

    [[nodiscard]] bool is_on() const { return uses_service_account || !kubeconfig.empty(); }
};

void read_settings(config::TableReader& top, config::Config& config);

}  // namespace agent::kubernetes
