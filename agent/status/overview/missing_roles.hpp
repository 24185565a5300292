#pragma once
// The services that have no primary: checks decide about a role, and no instance in service has it.
//
// Fed by:  Picture, with each change of a service or of the planned work.
// Read by: Picture.
// Thread:  the reader's. Pure: time is an argument.
// Holds:   only tags for which is_role() is true count. Others, such as `replica`, may be absent.
//          A role is not missing if the service's name finds it in another site.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/service_sum.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace agent::overview {

struct MissingRole {
    std::string tag;  // in lower case
    std::int64_t since_ms = 0;
    SteadyTime due = {};         // until then, the checks might not have noticed the next holder
    bool has_holder = false;     // an instance has the tag, but does not serve
    bool is_drained = false;     // that instance is drained
    bool precedes_work = false;  // It was overdue before planned work on the service began.
};

class MissingRoles {
public:
    using Missing = std::map<std::string, MissingRole, catalog::FoldedOrder>;  // by service

    // `home`: all spellings of the service in this site, after the change. Null: it has no instance.
    void apply(const catalog::Change<catalog::ServiceView>& change,
               const catalog::ServiceView* home,
               const verdict::Question& question,
               Now now);
    void apply(const gate::PlannedWork& before, const gate::PlannedWork& after, Now now);

    [[nodiscard]] const Missing& all() const { return missing_; }

private:
    struct Roles {
        std::set<std::string> tags;  // in lower case
        std::optional<Now> lost;     // the last change before which all were filled
        bool are_filled = false;
        bool precedes_work = false;  // as in MissingRole
    };

    std::map<std::string, Roles, catalog::FoldedOrder> roles_;  // by service
    Missing missing_;
    bool has_seen_work_ = false;  // whether a list of the planned work has arrived
};

Line describe_missing(const std::string& service, const MissingRole& role, const ServiceSum& sum);
// Returns until when the role may be missing on purpose; 0: without an end. Nothing: it is a problem.
std::optional<std::int64_t>
excuse_missing(const MissingRole& role, const ServiceSum& sum, const gate::Permit* permit, Now now);

}  // namespace agent::overview
