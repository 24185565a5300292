#pragma once
// Drains services and whole hosts: this host, and others through their agents.
//
// Fed by:  Registrar, with its callers' requests; a TreeCache on /roster/drained.
// Read by: Registrar, which gets this host's drains.
// Thread:  agent.
// Holds:   a host's list is authoritative, whoever wrote it, and survives every restart. If it is
//          long, the host's own agent writes a change beside it, and renews it after a second without
//          changes. If it is not running, other agents do that. The master removes expired drains.
//          After a restore of the core, the host's own agent writes the drains that it knew.
// Fails:   a Rejection if the ensemble refused the change. A malformed znode is skipped and
//          counted: the drains stay as they were, and the next change replaces the znode.

#include "agent/base/host/boot_time.hpp"
#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::registry {

// An empty id stands for the whole host.
struct DrainTarget {
    std::string node;
    std::string service_id;
    bool must_be_drained = false;  // On another host: it is not found unless it has a drain.
};

class Drains {
public:
    // `changed`: the services whose drains may have changed; an empty id stands for the host, and null
    // for everything.
    using Listener =
        std::function<void(const Drained& now, const std::vector<std::string>* changed)>;

    // `told`: called with the drains on `node` once they are known, and after each change.
    Drains(coord::Client& client,
           std::string node,
           deadlines::DeadlineKeeper* deadlines,  // may be null
           std::function<host::BootTime()> boot_time,
           Listener told);
    ~Drains();
    Drains(const Drains&) = delete;
    Drains& operator=(const Drains&) = delete;

    // `known`: this host's drains at the last stop. `at`: a zxid from then; 0: it is not known.
    void start(Drained known = {}, coord::Zxid at = {});
    // Renews this host's list before stop(): the next agent may be of an earlier release.
    coord::Task<void> finish(std::chrono::milliseconds patience);
    void stop();

    // Applies a change to this host's drains as soon as the ensemble is reachable. It replaces the
    // pending one. `told` includes it from its next call on.
    void amend(DrainChange change);
    // The deadlines of its drains have the time that is left now.
    [[nodiscard]] const std::optional<DrainChange>& pending() const;
    // Returns false if a change is still pending after `patience`.
    coord::Task<bool> await_amended(std::chrono::milliseconds patience);

    // Drains the target, or ends its drain if `drain` is empty. Completes when the change is
    // committed; for this host, after `told`. While a change is pending, amend() this host instead.
    coord::Task<Verdict> set(DrainTarget target, std::optional<TimedDrain> drain);

    // Whether anything is drained on that host, even while its agent is not running.
    [[nodiscard]] bool has(const std::string& node) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::registry
