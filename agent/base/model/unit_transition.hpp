#pragma once
// Tells a unit or a container that was told to stop or to start from one that has failed, by its
// check's output.
//
// Fed by:  FollowedUnits, which adds the result of a failure to systemd's state; FollowedContainers.
// Read by: CatalogTree, sinks and the overview's excuses; Registrations, which publish the end of a
//          transition at once.
// Thread:  any; pure functions.

#include "agent/base/model/service.hpp"

#include <string_view>

namespace agent {

// With the service's id, the check that has the state of its container. Znodes call it a TTL check.
inline constexpr std::string_view container_check_prefix = "container:";

// Outputs that hosts of all releases compare. Those of a unit are otherwise systemd's states.
inline constexpr const char* stopping_output = "stopping";
inline constexpr const char* starting_output = "starting";  // may have more after ": "
inline constexpr const char* queued_output = "waiting to start";

inline bool is_of_container(const CheckDefinition& check) {
    return check.id.starts_with(container_check_prefix) && !is_polled(check.kind) &&
           check.ttl.count() == 0;
}

inline bool is_unit_in_transition(const CheckDefinition& check, const CheckStatus& status) {
    if (is_of_container(check))
        return status.output == stopping_output || status.output.starts_with(starting_output);
    return check.kind == CheckKind::systemd &&
           (status.output == "deactivating" || status.output == "activating" ||
            status.output == queued_output);
}

// The unit was told to stop, and its program may still be serving.
inline bool is_unit_stopping(const Check& check) {
    return check.definition.kind == CheckKind::systemd && check.status.output == "deactivating";
}

// "activating: exit-code 3"
inline bool has_unit_failed(const CheckDefinition& check, const CheckStatus& status) {
    if (is_of_container(check))
        return !status.output.empty() && !is_unit_in_transition(check, status);
    return check.kind == CheckKind::systemd && status.output.find(": ") != std::string::npos;
}

// The output says how the process has ended: "restarts in a loop: exit code 3". A container can also
// fail while its process runs.
inline bool has_unit_crashed(const CheckDefinition& check, const CheckStatus& status) {
    if (!is_of_container(check)) return has_unit_failed(check, status);
    return (status.output.starts_with("restarts") || status.output.starts_with("killed")) &&
           status.output.find(": ") != std::string::npos;
}

// Whether `next` is the first news of a crash of a unit or container that is out already.
inline bool reveals_crash(const Check& check, const CheckStatus& next) {
    return check.status.health == Health::critical && !is_unit_stopping(check) &&
           !has_unit_crashed(check.definition, check.status) &&
           has_unit_crashed(check.definition, next);
}

}  // namespace agent
