#pragma once
// Decides which instances each side needs a copy of, and what must be written for that.
//
// Fed by:  Bridge, with Consul's whole catalog, and with each of our services that changes.
// Read by: ExternalSource, through take_changes(); Bridge, through list_writes().
// Thread:  any; pure.
// Holds:   a side that has the same service at the same address and port gets no copy, unless its
//          own agent has failed or has not yet checked it. In Consul, only nodes that are new or
//          have our mark and no agent are written.
// Fails:   list_faults(): the instances that cannot be copied, and those that the import has copied
//          and that differ from their originals by now.

#include "agent/discovery/sources/external_source.hpp"
#include "modules/consul_move/bridge/entries.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::bridge {

struct RosterChanges {
    sources::NodeChanges nodes;
    sources::InstanceChanges instances;
};

struct ConsulWrite {
    std::string about = {};  // "web on host1-roster"
    std::string path = {};
    std::string body = {};
};

class BridgePlan {
public:
    explicit BridgePlan(std::string datacenter) : datacenter_(std::move(datacenter)) {}

    void take_consul(ConsulCatalog catalog);
    void take_roster(const std::string& service, Entries entries);

    // Decides about the services that have changed. Call it before list_writes().
    RosterChanges take_changes();
    // Returns the differences to Consul's catalog as it was last read, removals last.
    [[nodiscard]] std::vector<ConsulWrite> list_writes() const;
    [[nodiscard]] std::map<std::string, std::string> list_faults() const;  // by instance

private:
    struct Service {
        Entries of_roster;
        std::map<std::string, Entry> in_roster;  // by path
        std::vector<CopyKey> in_consul;
        std::vector<std::string> outdated;  // frozen instances
    };
    struct CopiedHost {
        EntryHost host;
        std::size_t instances = 0;
    };

    void copy_to_roster(Service& service, const Entries& of_consul, RosterChanges& to);
    void copy_to_consul(Service& service, const Entries& of_consul);

    std::string datacenter_;
    ConsulCatalog consul_;
    std::map<std::string, Service> services_;  // by name, as the next two
    std::set<std::string> changed_;
    std::map<std::string, std::string> clashes_;  // services, by an instance that has no place
    std::map<std::string, CopiedHost> hosts_;     // by their name in Consul
    std::map<CopyKey, Entry> in_consul_;
};

}  // namespace agent::bridge
