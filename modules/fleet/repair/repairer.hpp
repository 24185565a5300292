#pragma once
// Repairs the instances and faults of this host, as far as its files and the budgets allow.
//
// Fed by:  this host's checks, units and disks, through RepairHooks. It diagnoses as the master does, but
//          needs none.
// Read by: the journal, with each step; Witness and HostWatch, with what could not be mended.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   every attempt is within the budget of Attempts, and has a permit, which it keeps until the
//          target is well or has had its time. Only evident faults are repaired while the network
//          is suspected. Without the core for a session timeout, they are repaired without a permit.
// Fails:   an action that fails counts as an attempt.

#include "agent/discovery/gate/gate.hpp"
#include "agent/status/journal/entry.hpp"
#include "coord/base/fallible.hpp"
#include "coord/client/client.hpp"
#include "modules/fleet/repair/action_choice.hpp"
#include "modules/fleet/repair/settings.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::repair {

inline constexpr std::size_t in_repair_max = 16;  // at a time

// The calls to the rest of the agent.
struct RepairHooks {
    std::string node;
    std::chrono::milliseconds session_timeout{};
    std::function<std::vector<config::Repairable>()> list;
    std::function<Observations(const config::Repairable&)> read;
    std::function<coord::Task<diagnosis::Sighting>(const config::Repairable&)> examine;
    std::function<std::size_t()> count_hosts;
    std::function<std::string()> common_cause;  // see find_common_cause()
    std::function<coord::Task<coord::Fallible>(const config::Repairable&, std::string action)> act;
    std::function<void(journal::Entry)> note;
    // Keeps the services of a unit registered during an attempt.
    std::function<void(const std::string& unit, bool is_held)> hold = [](const auto&, bool) {};
    std::chrono::milliseconds look_every{1000};
};

class Repairer {
public:
    static constexpr bool has_no_problems = true;  // Observation reports its failures

    Repairer(coord::Client& client, gate::Gate& gate, RepairHooks hooks, RepairConfig budget);
    ~Repairer();
    Repairer(const Repairer&) = delete;
    Repairer& operator=(const Repairer&) = delete;

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void configure(const RepairConfig& budget);
    // Looks at the targets now, because a unit has changed.
    void wake();

    // Returns what was tried in vain for an instance: "restart 3 times"; empty: repair has not failed.
    [[nodiscard]] std::string find_tried(const std::string& instance) const;
    // Returns a sentence about the first failed repair that `is_shown` denies; empty: there is none.
    [[nodiscard]] std::string
    find_other_failure(const std::function<bool(const std::string& instance)>& is_shown) const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::repair
