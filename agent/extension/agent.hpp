#pragma once
// An agent as a module sees it while the module builds its parts.
//
// Fed by:  main::Agent, when the parts of the core are built, and none has started.
// Thread:  agent.
// Holds:   all that it refers to outlives the parts of modules. The struct itself does not.

#include "agent/base/config/config.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/extension/parts.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/thread_pool.hpp>

#include <cstdint>
#include <functional>
#include <memory>

namespace agent::extension {

// Where the core calls a module. The defaults are for a program without that module.
struct Hooks {
    // For a check that runs a command in a container.
    std::function<std::unique_ptr<checks::Probe>(const CheckDefinition&)> make_container_probe =
        [](const auto&) { return nullptr; };
};

struct Agent {
    // A module adds to these.
    Parts& parts;
    Hooks& hooks;

    const config::Config& config;  // as at the start
    bool has_root_helper = false;  // It is a service of systemd, so there may be one.
    std::function<std::int64_t()> wall_clock_ms;  // this host's, since 1970
    boost::asio::thread_pool& disk;
    coord::Client& client;
    catalog::Catalog& catalog;
    registry::Registrar& registrar;
    checks::CheckRunner& runner;
};

}  // namespace agent::extension
