#pragma once
// Decides whether an instance of this host may have a role that its check gives it. A primary that
// was replaced while it was away still believes that it is the primary.
//
// Fed by:  RoleKeeper, with each view of the instance's service.
// Thread:  any; pure. Time is an argument.
// Holds:   only an instance that was the last and only holder of the role is ever replaced. It then
//          lacks the tag while another instance serves with it. Of several replaced instances, only the
//          first takes the role.

#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::verdict {

// A replaced instance counts as any other again if it gets the tag this soon after it has ceased to be
// a replica, or if it has had the tag for so long beside its healthy successor.
inline constexpr std::chrono::minutes role_settles_in{1};

// What the agent keeps on disk about one role of one instance. Others are named by their znodes.
struct RoleRecord {
    std::string service;
    std::string id;
    std::string tag;
    // The boot and the session in which it was last the only holder; empty: it has no claim to keep.
    std::string held_in = {};
    // Instances that were waiting for the tag then, so they had been replaced earlier. They only stand in.
    std::vector<std::string> stale = {};
    std::string successor = {};  // the instance that has replaced it; empty: none has

    [[nodiscard]] bool is_blank() const { return held_in.empty() && successor.empty(); }
    bool operator==(const RoleRecord&) const = default;
};

struct Role {
    using Time = std::chrono::steady_clock::time_point;

    RoleRecord record;
    bool is_withheld = false;
    std::string holder = {};  // "db on host2", while that keeps the tag from a passing check
    bool is_replica = false;  // It is healthy, and its check does not give it the tag.
    std::optional<Time> promoted_at = {};  // when that ended, because its check passed
    std::optional<Time> settles_at = {};
};

// Updates the role by a current view of its service. `life` names this boot and this session.
void review(Role& role,
            const catalog::Instances& instances,
            std::string_view node,
            const std::string& life,
            Role::Time now);

}  // namespace agent::verdict
