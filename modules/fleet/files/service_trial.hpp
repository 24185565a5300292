#pragma once
// Finds out whether a reload has broken a service: a reload command can succeed although the program
// ends, or serves errors.
//
// Fed by:  Keeper, around each activation.
// Thread:  agent.
// Holds:   only checks that passed just before the reload count.

#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace agent::files {

// Returns the ids of the checks of these services, which are given by name or id.
std::vector<std::string> find_checks(const std::vector<std::string>& wanted,
                                     const registry::LocalServices& services,
                                     const registry::LocalChecks& checks);

class ServiceTrial {
public:
    ServiceTrial(boost::asio::io_context& io, checks::CheckRunner& runner)
        : runner_(runner), pause_(io) {}

    // Call it before the reload.
    coord::Task<void> begin(std::vector<std::string> check_ids);
    // Waits until the checks pass again. Fails if one does not.
    coord::Task<coord::Fallible> await_passing(std::chrono::milliseconds patience);
    // Runs the checks so that their results count, and waits a moment until they pass. Otherwise
    // a failure under the former files would stay until the next interval.
    coord::Task<void> refresh();

private:
    coord::Task<coord::Fallible> try_checks();

    checks::CheckRunner& runner_;
    boost::asio::steady_timer pause_;
    std::vector<std::string> all_;
    std::vector<std::string> passed_;
};

}  // namespace agent::files
