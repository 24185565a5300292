#pragma once
// An agent as a module sees it while the module builds its parts.
//
// Fed by:  main/part_list.cpp, when the parts of the core are built, and none has started.
// Thread:  agent.
// Holds:   all that it refers to outlives the parts of modules. The struct itself does not.

#include "agent/base/config/config.hpp"
#include "agent/base/host/environment.hpp"
#include "agent/base/model/by_type.hpp"
#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/discovery/sources/declared_services.hpp"
#include "agent/extension/master.hpp"
#include "agent/extension/parts.hpp"
#include "agent/status/diagnosis/findings.hpp"
#include "agent/status/diagnosis/ill_list.hpp"
#include "agent/status/journal/notes.hpp"
#include "coord/base/executor.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/ensemble_clock.hpp"
#include "http/server/module_server.hpp"

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::extension {

// Where the core calls a module. The defaults are for a program without that module.
struct Hooks {
    // For a check that runs a command in a container.
    std::function<std::unique_ptr<checks::Probe>(const CheckDefinition&)> make_container_probe =
        [](const auto&) { return nullptr; };
    // Each applies a reloaded configuration, and returns its warnings about it. Empty ones do not count.
    std::vector<std::function<std::vector<std::string>(const config::Config&)>> reloads;
    std::function<void()> on_unit_changed = [] {};
    // What repair has tried in vain for an instance, or with an empty id for the rest of the host.
    std::function<std::string(const std::string& id)> find_failed_repair = [](const auto&) {
        return std::string();
    };
    ByType for_routes;  // They find it in http::Stores::of_modules.
};

struct Agent {
    // A module adds to these.
    Parts& parts;
    Master& master;
    Hooks& hooks;

    const config::Config& config;  // as at the start, but with today's access control
    std::filesystem::path config_file;
    const NodeRecord& node;
    bool is_server = false;        // of the core
    bool has_root_helper = false;  // It is a service of systemd, so there may be one.
    std::function<bool()> is_ready;
    std::function<std::string()> find_api;        // its first HTTP listener; empty: it has none
    std::function<std::int64_t()> wall_clock_ms;  // this host's, since 1970

    const host::Environment& environment;  // Give a part only the interfaces that it uses.
    coord::Executor& disk;
    coord::Client& client;
    const coord::EnsembleClock& clock;
    catalog::Catalog& catalog;
    std::shared_ptr<const catalog::Publication> restored;  // from the saved catalog; may be null
    const following::ServerRequests& server_requests;
    const bulletins::BulletinStore& bulletins;
    registry::Registrar& registrar;
    checks::CheckRunner& runner;
    sources::DeclaredServices& declared;
    gate::Gate& gate;
    journal::Notes& notes;
    sinks::SinkReports& sink_reports;
    // Serves another protocol on the http thread. Returns a line for each address that it cannot use.
    std::function<std::vector<std::string>(const http::ModuleListeners&)> listen;

    // This host's observations. An empty id stands for the host.
    const diagnosis::IllList& ill;
    std::function<coord::Task<diagnosis::Sighting>(const std::string& id)> examine;
    std::function<bool()> has_full_disk;
};

}  // namespace agent::extension
