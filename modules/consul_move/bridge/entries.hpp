#pragma once
// Translates the instances of Consul and of Roster into one form, and from that into their copies.
//
// Fed by:  Bridge, with Consul's reply and the catalog's views.
// Read by: BridgePlan; `roster bridge remove`.
// Thread:  any; pure functions.
// Holds:   a copy is never taken for an original, so nothing goes in a circle. A copy has one check,
//          with the worst health of its original and the original's node, and the reason for that.
// Fails:   an error message for the whole reply; ConsulCatalog::faults for single instances.
// Source:  Consul's agent/ui_endpoint.go (UINodes), and its API for catalog/register.

#include "agent/base/model/check.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/parsed.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::bridge {

// Only this route has all nodes with their services and checks. The others would need a connection
// for each service, and Consul allows 200 for each client address.
inline constexpr const char* consul_nodes_path = "/v1/internal/ui/nodes";
// In the metadata of our nodes in Consul, with our datacenter. In that of an instance, "always" has
// it copied even if the other side has it.
inline constexpr const char* bridge_key = "roster-bridge";
// In the metadata of the nodes that `roster import consul` has copied.
inline constexpr const char* copied_from_key = "roster-copied-from";
inline constexpr const char* consul_source = "consul";

struct EntryHost {
    std::string name = {};
    std::string address = {};
    std::map<std::string, std::string> tagged_addresses = {};
    std::map<std::string, std::string> meta = {};

    bool operator==(const EntryHost&) const = default;
};

struct Entry {
    EntryHost host = {};
    ServiceDefinition service = {};  // only the fields that both sides have
    CheckStatus status = {};
    bool in_maintenance = false;  // in Consul
    bool is_unchecked = false;    // it is critical only because its agent has just begun
    bool is_lost = false;         // its agent has failed
    bool knows_host = true;       // otherwise `host` may differ from that of its neighbours
    bool is_frozen = false;       // the import has copied it from Consul, so nothing updates it

    bool operator==(const Entry&) const = default;
};
using Entries = std::vector<Entry>;

// The node and the id in lower case, as Consul compares them.
using CopyKey = std::pair<std::string, std::string>;
CopyKey key_of(const Entry& entry);

struct ConsulCatalog {
    std::uint64_t index = 1;
    std::map<std::string, Entries> services = {};       // Consul's own, by name
    std::map<CopyKey, Entry> copies = {};               // ours
    std::map<std::string, std::string> own_nodes = {};  // names, by their lower case
    std::set<std::string> other_nodes = {};             // in lower case
    std::map<std::string, std::string> faults = {};     // by instance
};

// `service` is in Consul's JSON. Since 1.22 it may have several ports: then returns the default one.
std::uint16_t read_default_port(const JsonReader& service);
// A reply that may lack instances is an error. Consul answers a token without rights with status 200,
// but without the service `consul`.
coord::Parsed<ConsulCatalog> read_consul_nodes(const net::HttpReply& reply,
                                               const std::string& datacenter);
Entries list_entries(const catalog::ServiceView* service);

// The copy in Roster.
InstanceRecord to_roster_instance(const Entry& entry);
NodeRecord to_roster_node(const EntryHost& host);

// The copy in Consul, as read_consul_nodes() will return it.
Entry to_consul_copy(Entry entry, const std::string& datacenter);
std::string registration_json(const Entry& copy);
// Without an id: the whole node.
std::string deregistration_json(const std::string& node, const std::string& id);

}  // namespace agent::bridge
