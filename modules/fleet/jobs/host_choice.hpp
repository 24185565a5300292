#pragma once
// Finds the hosts that a job is for, and how many of them may act at once.
//
// Fed by:  JobEngine, with the catalog.
// Thread:  any; pure functions.
// Fails:   an error message for a malformed selector (selector.hpp) or batch, for a value that no
//          host has, or if no host matches.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "modules/fleet/jobs/job_request.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::jobs {

struct Fleet {
    const catalog::SavedCatalog& catalog;
    const std::vector<bulletins::AbsentHost>& absent;
    // If set, only these hosts count, and there may be no terms.
    std::function<bool(const std::string& host)> is_eligible = {};
    // Whether the job would reboot this host.
    std::function<bool(const std::string& host)> reboots = [](const auto&) { return false; };
    // How many instances of this service should serve; 0: there is no number.
    std::function<std::size_t(const std::string& service)> find_expected = [](const auto&) {
        return 0U;
    };
};

// Returns the job with its hosts in the order of their turns, its batch and its groups. An absent host is in `away` if it may
// match, and among the hosts if it was named and surely matches. With `is_eligible`, it is in `away`
// only if it surely matches, and otherwise in `left_out`.
Parsed<Job> address(Job job, const Targets& targets, const Fleet& fleet);

}  // namespace agent::jobs
