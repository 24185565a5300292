#pragma once
// Notices that several instances have a tag that exactly one should have.
//
// Fed by:  Catalog, with the services that have an instance on this host.
// Read by: `roster status`.
// Thread:  agent.
// Holds:   this concerns the tags `primary`, `master` and `leader`, if checks give them. Of the hosts
//          with such a check, only the first reports it. Picture notices that no instance has the tag.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/registry/registrar.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace agent::checks {

class RoleWatch {
public:
    RoleWatch(const registry::Registrar& registrar, const catalog::Catalog& catalog)
        : registrar_(registrar), catalog_(catalog) {}

    // Call it with the ids of the checks that are new, gone or defined differently.
    void update_checks(const std::set<std::string>& ids);
    [[nodiscard]] Problems problems() const;

private:
    const registry::Registrar& registrar_;
    const catalog::Catalog& catalog_;
    std::map<std::string, std::pair<std::string, std::string>> roles_;  // service id, tag; by check
};

}  // namespace agent::checks
