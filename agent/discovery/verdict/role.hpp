#pragma once
// Decides whether an instance of this host may have a role that its check gives it. A primary that
// was replaced while it was away still believes that it is the primary.
//
// Fed by:  RoleKeeper, with each view of the instance's service.
// Thread:  any; pure. Time is an argument.
// Holds:   only an instance that was the last and only holder of the role is ever replaced. It then
//          lacks the tag while another instance serves with it. Of several replaced instances, only the
//          first takes the role.

#include "agent/base/model/field.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent::verdict {

// A replaced instance counts as any other again when its new state has lasted so long: as a replica
// after a demotion, or as the primary beside its healthy successor.
inline constexpr std::chrono::minutes role_settles_in{1};
// A primary that starts may look like a replica. It does so briefly as a rule, and this long at most.
inline constexpr std::chrono::seconds usual_start_lasts{15};
inline constexpr std::chrono::minutes slow_start_lasts{10};

// The saved state of one role of one instance. Others are named by their znodes.
struct RoleRecord {
    std::string service;
    std::string id;
    std::string tag;
    // The boot and the session in which it was last the only holder; empty: it has no claim to keep.
    std::string held_in = {};
    // Instances that were waiting for the tag then, so they had been replaced earlier. They only stand in.
    std::vector<std::string> stale = {};
    std::vector<std::string> replicas = {};  // the instances that did not claim the tag then
    std::string successor = {};              // the instance that has replaced it; empty: none has

    [[nodiscard]] bool is_blank() const { return held_in.empty() && successor.empty(); }
    bool operator==(const RoleRecord&) const = default;
};

constexpr auto fields_of(const RoleRecord*) {
    return std::tuple{
        Field{&RoleRecord::service, {.znode = "service"}},
        Field{&RoleRecord::id, {.znode = "id"}},
        Field{&RoleRecord::tag, {.znode = "tag"}},
        Field{&RoleRecord::held_in, {.znode = "heldIn"}},
        Field{&RoleRecord::stale, {.znode = "stale"}},
        Field{&RoleRecord::replicas, {.znode = "replicas"}},
        Field{&RoleRecord::successor, {.znode = "successor"}},
    };
}

struct Role {
    using Time = std::chrono::steady_clock::time_point;

    RoleRecord record;
    bool is_withheld = false;
    std::string holder = {};  // "db on host2", while that keeps the tag from a passing check
    // The role that its checks report. An instance that is not healthy is `unknown`.
    enum class Claim : std::uint8_t { unknown, replica, primary };
    Claim claim = Claim::unknown;
    Time is_replica_from = {};             // for certain
    std::optional<Time> promoted_at = {};  // when such a replica has claimed the role
    std::optional<Time> settles_at = {};
};

// Whether one of the replicas is absent, or waits for the tag. It may have been promoted while the
// holder was away, and its agent may be returning too.
bool awaits_replica(const RoleRecord& role, const catalog::Instances& instances);

// Updates the role by a current view of its service.
void review(Role& role,
            const catalog::Instances& instances,
            std::string_view node,
            const std::string& boot_and_session,
            Role::Time now);

}  // namespace agent::verdict
