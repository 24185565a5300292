#pragma once
// [containers], [kubernetes] and [consul] of roster.toml.
//
// Fed by:  sources.cpp.
// Read by: discovery/sources; the root helper.
// Thread:  any; values.
// Holds:   a change needs a restart of the agent.

#include <string>

namespace agent::config {

struct ContainersConfig {
    std::string socket = {};         // empty: no engine is followed
    bool uses_own_address = false;   // address = "container"
    bool registers_compose = false;  // the key `compose`
};

struct KubernetesConfig {
    std::string kubeconfig = {};
    bool uses_service_account = false;
    std::string name = "kubernetes";
    std::string only_namespace = {};  // empty: all
    bool uses_node_ports = false;     // address = "node"

    [[nodiscard]] bool is_on() const { return uses_service_account || !kubeconfig.empty(); }
};

struct ConsulConfig {
    std::string url = {};  // empty: no bridge
    std::string token = {};
    std::string token_file = {};
    std::string ca_file = {};
    std::string cert_file = {};
    std::string key_file = {};
    std::string tls_server_name = {};

    [[nodiscard]] bool is_on() const { return !url.empty(); }
};

}  // namespace agent::config
