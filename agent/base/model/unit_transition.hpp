#pragma once
// Tells a unit that was told to stop or to start from one that has failed, by its check's output.
//
// Fed by:  FollowedUnits, which adds the result of a failure to systemd's state.
// Read by: CatalogTree and the overview's excuses; Registrations, which publish the end of a
//          transition at once.
// Thread:  any; pure functions.

#include "agent/base/model/service.hpp"

namespace agent {

inline bool is_unit_in_transition(const CheckDefinition& check, const CheckStatus& status) {
    return check.kind == CheckKind::systemd &&
           (status.output == "deactivating" || status.output == "activating" ||
            status.output == "waiting to start");
}

// "activating: exit-code 3"
inline bool has_unit_failed(const CheckDefinition& check, const CheckStatus& status) {
    return check.kind == CheckKind::systemd && status.output.find(": ") != std::string::npos;
}

}  // namespace agent
