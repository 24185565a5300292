#pragma once
// Takes and releases this host's permits to take instances out of service on purpose.
//
// Fed by:  jobs, pushes, repair and HTTP, with requests; the permits of all hosts; the catalog.
// Read by: all parts, through PlannedWork.
// Thread:  agent.
// Holds:   a permit is written only if no other has been taken since all were read, so two holders
//          never both pass. The catalog is then at least as new as the last release. A permit ends
//          at its deadline, and with the host's session unless the host reboots. It needs the core,
//          and the master only to end the permit of a host that does not come back in time.
// Fails:   without the core, the answer is `unknown`. Other changes of the znode are retried.

#include "agent/base/model/problem.hpp"
#include "agent/cluster/deadlines/deadline_keeper.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/gate/own_permits.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/gate/rule.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace agent::gate {

inline constexpr std::chrono::hours permit_lasts_max{50};

struct Request {
    Permit permit;                            // replaces that of the same holder
    std::chrono::milliseconds lasts{60'000};  // from when it is taken
    bool is_forced = false;                   // it goes on in any case, with a warning if need be
    std::chrono::milliseconds settling{};     // see Situation
    // A further condition. Returns why it must wait; empty: it need not.
    std::function<std::string(const AllPermits& held)> find_obstacle = {};
    // wait() adds the services that it has waited for: the last instance stays if the others vanish.
    std::set<std::string> had_several = {};
};

struct GateOptions {
    std::string node;
    std::function<std::int64_t()> clock_ms;  // the core's
    std::function<host::BootTime()> boot_time = [] {
        const auto now = std::chrono::steady_clock::now().time_since_epoch();
        return host::BootTime(std::chrono::floor<std::chrono::milliseconds>(now));
    };
    // Whether this host knows that its instance does not serve. The catalog may not know it yet.
    std::function<bool(const std::string& id)> is_down = [](const auto&) { return false; };
    // Under which spellings the service has a record of what is expected, as far as this host knows.
    std::function<std::vector<std::string>(const std::string& service)> find_expected_spellings =
        [](const auto&) { return std::vector<std::string>(); };
    deadlines::DeadlineKeeper* deadlines = nullptr;  // null: this agent ends only its own permits
};

class Gate {
public:
    // Gets what the caller waits for, again and again. Returns false to give up.
    using Waiting = std::function<bool(const std::string& why)>;
    using Subscriber = std::function<void(const std::shared_ptr<const PlannedWork>&)>;

    // It subscribes to the catalog.
    Gate(coord::Client& client, catalog::Catalog& catalog, GateOptions options);
    ~Gate();
    Gate(const Gate&) = delete;
    Gate& operator=(const Gate&) = delete;

    void subscribe(Subscriber subscriber);
    void start();
    void stop();  // The permits stay in the tree.
    void on_session_state(coord::SessionState state);

    // Tries once. With `go`, the permit is held until release() or its deadline. Only services
    // that the catalog follows are judged.
    coord::Task<Verdict> take(Request request);
    // Tries until it has the permit, `patience` has passed, or `waiting` gives up.
    coord::Task<Verdict> wait(Request request, std::chrono::milliseconds patience, Waiting waiting);
    // Holds a permit without asking or waiting. Others see it as soon as the core takes it.
    void seize(const Request& request);
    // Makes it a problem that this restart of an instance has given up: see Waiters.
    void note_failure(const Permit& wanted, const std::string& why);
    // Moves the deadline. Returns false if the holder has no permit. After a restart of the agent,
    // holders have `inherited_lasts` to do so.
    bool renew(const std::string& holder, std::chrono::milliseconds lasts);
    // Call it when the instances serve again, or the tree says that they do not.
    void release(const std::string& holder);
    // Releases the permit as soon as the catalog shows that none of its instances serves. They must
    // be those of another host.
    void release_when_out(std::string holder);
    void set_unmended(std::vector<std::string> services);  // see HostPermits

    [[nodiscard]] std::chrono::milliseconds time_left(const std::string& holder) const;
    [[nodiscard]] const HostPermits& own() const;
    [[nodiscard]] Problems problems() const;                   // see Waiters
    [[nodiscard]] std::vector<coord::Metric> metrics() const;  // from any thread

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::gate
