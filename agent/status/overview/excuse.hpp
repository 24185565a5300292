#pragma once
// Why an instance, a service or a host may be out for a while, without being a problem.
//
// Fed by:  the gate's PlannedWork; the catalog's views; the master's list of absent hosts.
// Read by: sum_up(), Picture.
// Thread:  any; pure functions.
// Holds:   every excuse has a deadline.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/planned_work.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace agent::overview {

inline constexpr std::chrono::seconds start_lasts_min{15};
inline constexpr std::chrono::seconds transition_lasts_max{30};
inline constexpr std::chrono::seconds agent_stop_lasts_max{10};  // on a host that stays up
inline constexpr std::chrono::minutes reboot_lasts_max{10};

struct Excuse {
    std::string why;  // "job 17 (restart-web) by user deploy on host1"
    std::int64_t until_ms = 0;
    bool is_lease = false;  // its holder renews it

    // The end that people are told; 0: not known.
    [[nodiscard]] std::int64_t end_ms() const { return is_lease ? 0 : until_ms; }
};

Excuse excuse_of(const gate::Permit& permit);
// Returns nothing once that time has come.
std::optional<Excuse> excuse_until(SteadyTime end, Now now, std::string why);

// For an instance that is not well: a permit, a stop or restart of its unit, or its start.
std::optional<Excuse>
find_excuse(const catalog::InstanceView& instance, const gate::PlannedWork& planned, Now now);

// For the instances of a host that was stopped on purpose, and may be rebooting.
std::optional<Excuse> find_excuse(const bulletins::AbsentHost& host, SteadyTime since, Now now);

}  // namespace agent::overview
