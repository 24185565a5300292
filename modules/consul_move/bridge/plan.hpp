#pragma once
// Decides which instances each side needs a copy of, and what must be written for that.
//
// Fed by:  Bridge, with Consul's nodes, and with each of our services and nodes that changes.
// Read by: ExternalSource, through take_changes(); Bridge, through list_writes().
// Thread:  any; pure.
// Holds:   a side that has the same service at the same address and port gets no copy, unless its
//          own agent has failed or has not yet checked it. In Consul, only nodes that are new or
//          have our mark and no agent are written. A side that lacks the name of a host gets a
//          node for it, even if the host has no instance.
// Fails:   list_faults(): the instances that cannot be copied, and those that the import has copied
//          and that differ from their originals by now.

#include "agent/discovery/sources/external_source.hpp"
#include "modules/consul_move/bridge/entries.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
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
    // `only_reads`: it lists no writes.
    explicit BridgePlan(std::string datacenter, bool only_reads = false)
        : datacenter_(std::move(datacenter)), only_reads_(only_reads) {}

    void take_consul(const ConsulNodes& all);
    void take_consul_node(const std::string& name,
                          std::shared_ptr<const ConsulNode> node);  // null: it is gone
    void take_roster(const std::string& service, Entries entries);
    void take_roster_node(const std::string& name, std::optional<EntryHost> host);
    [[nodiscard]] const ConsulNodes& consul() const { return consul_; }
    // Returns a node of Consul with our mark whose host Roster lacks; empty if there is none.
    [[nodiscard]] std::string find_unknown_copy() const;

    // Decides about the services that have changed. Call it before list_writes().
    RosterChanges take_changes();
    // Returns the differences to Consul's catalog as it was last read, removals last.
    [[nodiscard]] std::vector<ConsulWrite> list_writes() const;
    [[nodiscard]] std::map<std::string, std::string> list_faults() const;  // by instance

private:
    struct Service {
        Entries of_roster;
        std::set<std::string> consul_nodes;      // that have it, in lower case
        std::map<std::string, Entry> in_roster;  // by path
        std::vector<CopyKey> in_consul;
        std::vector<std::string> outdated;  // frozen instances
    };
    struct CopiedHost {
        std::optional<EntryHost> host;  // as it was passed on
        std::size_t instances = 0;
    };

    void copy_to_roster(Service& service, const Entries& of_consul, RosterChanges& to);
    void copy_host_to_roster(const std::string& key, RosterChanges& to);
    void copy_to_consul(Service& service, const Entries& of_consul);
    [[nodiscard]] const ConsulNode* find_consul_node(const std::string& key) const;
    [[nodiscard]] bool has_copies(const std::string& key) const;

    std::string datacenter_;
    bool only_reads_;
    ConsulNodes consul_;
    std::map<std::string, Service> services_;  // by name, as the next one
    std::set<std::string> changed_;
    std::map<std::string, std::string> clashes_;  // services, by an instance that has no place
    std::map<CopyKey, Entry> in_consul_;

    // Nodes, by their name in lower case.
    std::set<std::string> changed_hosts_;
    std::map<std::string, CopiedHost> hosts_;  // Consul's
    std::set<std::string> roster_hosts_;
    std::map<std::string, EntryHost> named_in_consul_;  // ours
};

}  // namespace agent::bridge
