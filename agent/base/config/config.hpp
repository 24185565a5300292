#pragma once
// The configuration with its defaults: all of roster.toml. Each table has a header in settings/,
// and a room includes only its own.
//
// Fed by:  file, which reads roster.toml and services.d/*.toml.
// Read by: main, which gives each room its part.
// Thread:  any; these are values.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/settings/access_control.hpp"
#include "agent/base/config/settings/alerts.hpp"
#include "agent/base/config/settings/catalog.hpp"
#include "agent/base/config/settings/checks.hpp"
#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/config/settings/connections.hpp"
#include "agent/base/config/settings/coord.hpp"
#include "agent/base/config/settings/dns.hpp"
#include "agent/base/config/settings/guard.hpp"
#include "agent/base/config/settings/http.hpp"
#include "agent/base/config/settings/repair.hpp"
#include "agent/base/config/settings/services.hpp"
#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/model/by_type.hpp"
#include "agent/base/model/service.hpp"

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::config {

struct LogConfig {
    std::string level = "info";
    std::map<std::string, std::string> levels;  // per logger name
};

// Whether SIGTERM closes the session. If not, the next start continues it.
enum class Leave { unless_restarted, always, never };

struct Config {
    std::string node;     // default: the hostname
    std::string node_id;  // uuid; default: generated and kept in the data directory
    // Of the node. Default: of the first HTTP listener beyond loopback, else see authority/address_choice.
    std::string address;
    std::string wan_address;     // where other sites reach the node; empty: it has none
    bool finds_address = false;  // neither `address` nor http.listen names it
    std::map<std::string, std::string> meta;
    std::filesystem::path data_dir = "/var/lib/roster";
    std::string domain = "roster.internal";
    std::string datacenter = "dc1";
    std::string zone;
    std::string member_path;  // also keep an ephemeral znode for this host there; empty: do not
    Leave leave_on_terminate = Leave::unless_restarted;
    std::optional<AccessControl> access_control;  // default: see complete()
    bool is_open_dev = false;                     // see open_dev.hpp
    std::filesystem::path services_dir;  // default: services.d beside the configuration file
    DnsConfig dns;
    HttpConfig http;
    CoordConfig coord;
    ClusterConfig cluster;
    ChecksConfig checks;
    LogConfig log;
    GuardConfig guard;
    CatalogConfig catalog;
    ConnectionsConfig connections;
    AlertsConfig alerts;
    std::vector<Grant> grants;  // [[grant]]
    RateLimits rate_limits;
    std::vector<ServiceDefinition> services;   // [[service]]
    std::vector<CheckDefinition> node_checks;  // [[check]]
    std::vector<SinkConfig> sinks;             // [[sink]]
    std::vector<RepairRule> repairs;           // of `services` and `node_checks`

    ByType modules;  // their settings: see module_sections.hpp
    // The core needs these facts from those settings.
    std::set<std::string> source_nodes;  // that this agent writes for other systems
    std::string need_for_all;            // why it must follow all services; empty: it need not
    std::vector<RepairCommand> repair_commands;
    bool follows_containers = false;
};

}  // namespace agent::config
