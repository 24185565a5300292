#pragma once
// Notices that several instances have a tag that exactly one should have, and that the check of a
// tag times out.
//
// Fed by:  Catalog, with the services that have an instance on this host; CheckRunner.
// Read by: `roster status`.
// Thread:  agent.
// Holds:   this concerns the tags `primary`, `master` and `leader`, if checks give them. Of the hosts
//          with such a check, only the first reports it. Picture notices that no instance has the tag;
//          that is reported here only while the cluster has agents of release 0.4.0.
//          A timeout is reported only for an instance in the answers: a critical one has a diagnosis.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/registrar.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace agent::checks {

// The beginning of the text of that report, as in release 0.4.0.
inline constexpr const char* role_is_missing = "no instance on any host has the tag ";

class RoleWatch {
public:
    RoleWatch(const registry::Registrar& registrar,
              const CheckRunner& runner,
              const catalog::Catalog& catalog)
        : registrar_(registrar), runner_(runner), catalog_(catalog) {}

    // Call it with the ids of the checks that are new, gone or defined differently.
    void update_checks(const std::set<std::string>& ids);
    [[nodiscard]] Problems problems() const;
    using Roles = std::map<std::string, std::pair<std::string, std::string>>;
    [[nodiscard]] const Roles& roles() const { return roles_; }

private:
    [[nodiscard]] Problems find_timeouts() const;

    const registry::Registrar& registrar_;
    const CheckRunner& runner_;
    const catalog::Catalog& catalog_;
    Roles roles_;                   // service id, tag; by check
    std::set<std::string> polled_;  // ids of the checks with any tag that the agent runs
};

}  // namespace agent::checks
