#pragma once
// Keeps a share of a service's instances in the answers when their checks fail, because the checks
// may be wrong, and the last instance could not take all clients.
//
// Fed by:  CatalogTree, with each view of a service; Catalog, with the probes of tests().
// Read by: select(), through Reason::kept.
// Thread:  agent. Pure: time is an argument.
// Holds:   it keeps only instances that this agent has seen serve, and that accept connections. Their
//          health stays critical. A service without such an instance costs nothing.

#include "agent/discovery/catalog/guard.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>

namespace agent::catalog {

// Whether only checks that may be wrong keep the instance out. It has neither a role nor a priority,
// because another instance may have taken its place.
bool may_be_kept(const InstanceView& instance);

class Floor {
public:
    explicit Floor(unsigned percent);

    // Returns `now` with the instances marked that are kept. `before`: the last result.
    Instances
    apply(const std::string& service, Instances now, const Instances& before, Guard::TimePoint at);

    // It has the kept instances. Call apply() again for the services that it reports as changed.
    Guard& tests() { return tests_; }

private:
    struct Failed {
        unsigned percent = 0;
        bool may_be_kept = false;  // as it is now
        bool has_refused = false;  // a connection, at some time
        bool is_tested = false;
    };
    // Remembers instances for ten minutes at least.
    class Recent {
    public:
        void add(const std::string& service, const InstanceView& instance, Guard::TimePoint at);
        // Forgets it, and returns whether it was added.
        bool take(const std::string& service, const InstanceView& instance, Guard::TimePoint at);

    private:
        void forget_old(Guard::TimePoint at);

        // By service, znode and registration. The first set has the newer ones.
        std::array<std::set<std::tuple<std::string, std::string, std::int64_t>>, 2> sets_;
        Guard::TimePoint since_;
    };
    using Failures = std::map<std::string, Failed, std::less<>>;  // by znode

    void note(const std::string& service, const Instances::Change& change, Guard::TimePoint at);
    std::size_t count_lacking(const std::string& service, Failures& failures, const Instances& now);

    unsigned percent_;
    std::map<std::string, Failures> services_;
    Recent vanished_;  // failed instances, as with a lost session
    Recent demoted_;   // instances that have lost a role
    Guard tests_;
};

}  // namespace agent::catalog
