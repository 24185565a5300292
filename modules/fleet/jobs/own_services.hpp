#pragma once
// Tells which services of this host serve, so that a job can wait for them.
//
// Fed by:  Registrar, CheckRunner and the catalog.
// Read by: CommandHandler.
// Thread:  agent.
// Holds:   an instance serves if the catalog has it in its answers, so other hosts can use it, too.

#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/registrar.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::jobs {

struct Serving {
    // By service. Ids may change with a restart, so only the number counts.
    std::map<std::string, std::size_t> instances = {};
    std::int64_t since_ms = 0;             // when the last of them began to serve
    std::set<std::string> elsewhere = {};  // services that serve on another host, in lower case
    // Services whose instances are all broken, on all hosts, in lower case. A drained one is not broken.
    std::set<std::string> broken = {};
    std::int64_t warming_since_ms = 0;  // when the newest instance that warms up began to serve
    std::string warming = {};           // its service
    std::chrono::milliseconds warm_up_max{0};  // the longest `warm_up` on this host
    // Those of `instances` whose port the agent has seen open. Without a check, a program that
    // registers at its start serves before it listens.
    std::map<std::string, std::size_t> listening = {};

    bool operator==(const Serving&) const = default;
};

struct OwnServices {
    std::string node;
    const registry::Registrar& registrar;
    checks::CheckRunner& runner;
    const catalog::Catalog& catalog;

    // With `since`, an instance also needs a good result of each check from that time on. Checks
    // that lack one are run. `also`: further services to look for elsewhere.
    Serving operator()(std::optional<std::chrono::steady_clock::time_point> since,
                       const std::vector<std::string>& also = {}) const;
};

}  // namespace agent::jobs
