#pragma once
// Services, instances and nodes: the keys and limits of their fields, and the JSON that znodes hold
// for them.
//
// Fed by:  http (registration bodies), config (TOML), znodes.
// Read by: Registrar, Catalog, CheckRunner, dns, http.
// Thread:  any; these are values.
// Holds:   a string may contain any bytes; the encoded JSON is always valid.
// Fails:   nothing throws. Invalid input yields an error message: see Parsed.
// Source:  Consul's HTTP API for names and defaults; Curator's x-discovery ServiceInstance for the
//          znode's JSON (name id address port registrationTimeUTC serviceType enabled payload).

#include "agent/base/model/check.hpp"
#include "agent/base/model/field.hpp"
#include "agent/base/model/problem.hpp"
#include "coord/base/parsed.hpp"
#include "coord/base/path_component.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace agent {

using coord::escape_component;
using coord::Parsed;
using coord::read_component;

struct TaggedAddress {
    std::string address;
    std::uint16_t port = 0;

    bool operator==(const TaggedAddress&) const = default;
};

// One of several ports.
struct NamedPort {
    std::string name;
    std::uint16_t port = 0;
    bool is_default = false;

    bool operator==(const NamedPort&) const = default;
};

struct Weights {
    std::uint16_t passing = 1;
    std::uint16_t warning = 1;

    bool operator==(const Weights&) const = default;
};

// Out of service: still running, but without new clients.
struct Drain {
    std::string reason;
    std::int64_t until_ms = 0;  // since 1970: when it ends by itself; 0: until someone ends it
    bool now = false;           // maintenance: current clients should leave, too
    std::string by = {};        // "user deploy on host1"; empty: not known

    bool operator==(const Drain&) const = default;
};

// A service as registered by HTTP, by a file or by the command line.
struct ServiceDefinition {
    std::string id;  // unique on this agent; the name when not given
    std::string name;
    std::string address;  // empty: the node's
    std::uint16_t port = 0;
    std::vector<NamedPort> ports;  // for virtual addresses; answers use `port`
    std::string socket_path;       // kept for clients
    std::string unit;              // of systemd: registered only while it is active
    std::vector<std::string> tags;
    std::map<std::string, std::string> meta;
    std::map<std::string, TaggedAddress> tagged_addresses;
    Weights weights;
    bool enable_tag_override = false;
    std::string zone;                     // locality; empty: the node's
    std::string region;                   // locality; kept for clients
    std::optional<std::uint16_t> expect;  // instances that should serve, on all hosts together
    bool ephemeral = false;               // it is deregistered when nothing listens on its port
    // A user who lacks the right `register NAME`, and so cannot lower the `expect` of others: "1000".
    std::string registered_by = {};
    std::chrono::milliseconds warm_up{0};  // after a start, its weight rises for this long
    std::vector<CheckDefinition> checks;

    bool operator==(const ServiceDefinition&) const = default;
};

// Set for an instance that a DNS UPDATE (RFC 2136) registered.
struct DnsOrigin {
    std::string key;              // the key that signed the update
    std::int64_t expires_ms = 0;  // end of the lease, in ms since 1970; 0: none
    bool has_address = false;     // an A or AAAA record was added, not only SRV

    bool operator==(const DnsOrigin&) const = default;
};

inline constexpr std::uint16_t all_percent = 100;

// The group in which the split of its service puts an instance: see catalog/split.hpp.
struct SplitGroup {
    std::string tag;            // in lower case; empty: it has none of the split's tags
    std::uint16_t percent = 0;  // of the new connections, for the whole group
    bool draws_address = false;
    std::int64_t version = 0;  // of the split

    bool operator==(const SplitGroup&) const = default;
};

// The content of the znode /services/<name>/<id>@<node>.
struct InstanceRecord {
    ServiceDefinition service;  // without its checks
    std::string node;
    std::string node_address;  // allows answers before the node's own znode has been read
    std::string datacenter;
    std::int64_t registered_ms = 0;  // Curator's registrationTimeUTC
    std::vector<Check> checks;       // of this instance
    std::optional<Drain> drain;
    // No agent owns it: it was registered through the catalog, or by another program (Curator).
    bool external = false;
    std::optional<DnsOrigin> dns = {};
    std::optional<std::uint16_t> warm_up_percent = {};  // of its weight, while it warms up
    // The catalog sets it. It is read only from the znodes of other sites' instances.
    std::optional<SplitGroup> group = {};

    bool operator==(const InstanceRecord&) const = default;
};

// The content of the znode /roster/nodes/<node>.
struct NodeRecord {
    std::string name;
    std::string id;  // uuid
    std::string address;
    std::string datacenter;
    std::string zone;  // locality
    std::map<std::string, std::string> tagged_addresses;
    std::map<std::string, std::string> meta;
    std::vector<Check> checks;   // of the node itself, without serfHealth
    std::optional<Drain> drain;  // of all its instances
    Problems problems;           // that its agent knows of; empty in records of release 0.3.0
    // The first text of each name among its problems. Release 0.3.0 has only these.
    std::map<std::string, std::string> conditions;
    std::string version;  // of the agent
    std::string raft_id;  // of the core's server on this node, 16 hexadecimal digits; empty: none
    std::string raft_address;  // where the other servers reach it, as host:port
    bool external = false;
    bool leaving = false;   // its agent has announced the end of its session
    bool stays_up = false;  // with `leaving`: the host is neither shut down nor drained
    // Whether its agent reads /roster/drained. Agents of the first release do not.
    bool follows_drains = true;
    bool follows_asked = false;  // its agent knows only the services that the host asks for
    std::string virtual_range;   // connections.range, if its agent wants virtual addresses
    bool is_sidecar = false;     // it will not come back once it has stopped
    bool is_disposable = false;  // its token says that it may be terminated at any time
    bool is_checker = false;     // its agent runs checks of machines without an agent

    bool operator==(const NodeRecord&) const = default;
};

// clang-format off
constexpr auto fields_of(const TaggedAddress*) {
    return std::tuple{
        Field{&TaggedAddress::address, {"address", "Address", "address"}},
        Field{&TaggedAddress::port, {"port", "Port", "port"}, {.max = 65535, .min = 1}},
    };
}

constexpr auto fields_of(const NamedPort*) {
    return std::tuple{
        Field{&NamedPort::name, {"name", "Name", "name"}},
        Field{&NamedPort::port, {"port", "Port", "port"}, {.max = 65535, .min = 1}},
        Field{&NamedPort::is_default, {"default", "Default", "default"}},
    };
}

constexpr auto fields_of(const Weights*) {
    return std::tuple{
        Field{&Weights::passing, {"passing", "Passing", "passing"}, {.max = 65535}},
        Field{&Weights::warning, {"warning", "Warning", "warning"}, {.max = 65535}},
    };
}

// Consul nests region and zone in a Locality.
constexpr auto fields_of(const ServiceDefinition*) {
    using S = ServiceDefinition;
    return std::tuple{
        Field{&S::id, {"id", "ID", "id"}},
        Field{&S::name, {"name", "Service", "name"}},
        Field{&S::tags, {"tags", "Tags", "tags"}},
        Field{&S::meta, {"meta", "Meta", "meta"}},
        Field{&S::port, {"port", "Port", "port"}, {.max = 65535, .min = 1}},
        Field{&S::address, {"address", "Address", "address"}, {.text = host_text}},
        Field{&S::ports, {"ports", "Ports", "ports"}, {.optional = true}},
        Field{&S::socket_path, {"socket_path", "SocketPath", "socketPath"}, {.optional = true}},
        Field{&S::unit, {"unit", "Unit", "unit"}, {.text = unit_text, .optional = true}},
        Field{&S::tagged_addresses, {"tagged_addresses", "TaggedAddresses", "taggedAddresses"},
              {.optional = true}},
        Field{&S::weights, {"weights", "Weights", "weights"}},
        Field{&S::enable_tag_override,
              {"enable_tag_override", "EnableTagOverride", "enableTagOverride"}},
        Field{&S::zone, {"zone", "", "zone"}},
        Field{&S::region, {"region", "", "region"}},
        Field{&S::expect, {"expect", "Expect", "expect"}, {.max = 65535, .optional = true}},
        Field{&S::ephemeral, {"ephemeral", "Ephemeral", "ephemeral"}, {.optional = true}},
        Field{&S::registered_by, {.znode = "registeredBy"}, {.optional = true}},
        Field{&S::warm_up, {"warm_up", "WarmUp", "warmUp"}, {.optional = true}},
    };
}

constexpr auto fields_of(const Drain*) {
    return std::tuple{
        Field{&Drain::reason, {.znode = "reason"}},
        Field{&Drain::until_ms, {.znode = "until"}, {.optional = true}},
        Field{&Drain::now, {.znode = "now"}, {.optional = true}},
        Field{&Drain::by, {.znode = "by"}, {.optional = true}},
    };
}

constexpr auto fields_of(const DnsOrigin*) {
    return std::tuple{
        Field{&DnsOrigin::key, {.znode = "key"}},
        Field{&DnsOrigin::expires_ms, {.znode = "expires"}},
        Field{&DnsOrigin::has_address, {.znode = "address"}},
    };
}

constexpr auto fields_of(const SplitGroup*) {
    return std::tuple{
        Field{&SplitGroup::tag, {.znode = "tag"}},
        Field{&SplitGroup::percent, {.znode = "percent"}, {.max = all_percent}},
        Field{&SplitGroup::draws_address, {.znode = "dns"}},
        Field{&SplitGroup::version, {.znode = "version"}},
    };
}

constexpr auto fields_of(const InstanceRecord*) {
    return std::tuple{
        Field{&InstanceRecord::node, {.znode = "node"}},
        Field{&InstanceRecord::node_address, {.znode = "nodeAddress"}},
        Field{&InstanceRecord::datacenter, {.znode = "datacenter"}},
        Field{&InstanceRecord::registered_ms, {.znode = "registrationTimeUTC"}},
        Field{&InstanceRecord::drain, {.znode = "drain"}},
        Field{&InstanceRecord::external, {.znode = "external"}},
        Field{&InstanceRecord::dns, {.znode = "dns"}},
        Field{&InstanceRecord::warm_up_percent, {.znode = "warmUpPercent"},
              {.max = all_percent, .min = 1, .optional = true}},
        Field{&InstanceRecord::group, {.znode = "splitGroup"}, {.optional = true}},
    };
}

constexpr auto fields_of(const NodeRecord*) {
    return std::tuple{
        Field{&NodeRecord::id, {"", "ID", "id"}},
        Field{&NodeRecord::name, {"", "Node", "name"}},
        Field{&NodeRecord::address, {"", "Address", "address"}},
        Field{&NodeRecord::datacenter, {"", "Datacenter", "datacenter"}},
        Field{&NodeRecord::tagged_addresses, {"", "TaggedAddresses", "taggedAddresses"}},
        Field{&NodeRecord::meta, {"", "Meta", "meta"}},
        Field{&NodeRecord::zone, {.znode = "zone"}},
        Field{&NodeRecord::drain, {.znode = "drain"}},
        Field{&NodeRecord::version, {.znode = "version"}},
        Field{&NodeRecord::raft_id, {.znode = "raftId"}},
        Field{&NodeRecord::raft_address, {.znode = "raftAddress"}},
        Field{&NodeRecord::external, {.znode = "external"}},
        Field{&NodeRecord::leaving, {.znode = "leaving"}},
        Field{&NodeRecord::stays_up, {.znode = "staysUp"}, {.optional = true}},
        Field{&NodeRecord::conditions, {.znode = "conditions"}},
        Field{&NodeRecord::follows_asked, {.znode = "followsAsked"}},
        Field{&NodeRecord::virtual_range, {.znode = "virtualRange"}, {.optional = true}},
        Field{&NodeRecord::is_sidecar, {.znode = "sidecar"}, {.optional = true}},
        Field{&NodeRecord::is_disposable, {.znode = "disposable"}, {.optional = true}},
        Field{&NodeRecord::is_checker, {.znode = "checker"}, {.optional = true}},
    };
}
// clang-format on

// The health of an instance: the worst of its own checks and its node's; critical out of service.
Health aggregate(const InstanceRecord& instance, const NodeRecord* node);
// The health of the node itself.
Health aggregate(const NodeRecord& node);
// Whether the node has an agent of a release before this one, such as "0.6.0".
bool is_older_than(const NodeRecord& node, const char* release);

// Fields of a check that may hold credentials (see Secrets) stay on the agent that runs the check.
// They are written only for external records, whose checks another program runs. Outputs are
// truncated so that a record always fits into a znode. `enabled` includes the health of `node`.
std::string encode(const InstanceRecord& record, const NodeRecord* node = nullptr);
std::string encode(const NodeRecord& record);

// Reads our own records and those of other Curator programs (ServiceInstance). The latter name no
// node: their address is used instead. `enabled` false becomes a critical check.
Parsed<InstanceRecord> decode_instance(std::string_view json);
Parsed<NodeRecord> decode_node(std::string_view json);

// In DNS, host1 and HOST1 are the same name.
std::string fold_case(std::string_view name);

// Consul's clients expect the servers of the core as instances of this service. These instances
// follow from the nodes and cannot be registered or deregistered. Only callers with the right
// `operate` may add others.
inline constexpr std::string_view servers_service = "consul";

// In the metadata of an instance of another system, as in Consul: "kubernetes". A drain that the
// system has ordered has the same word for its author.
inline constexpr const char* external_source_key = "external-source";

// With the service's id, the check of an instance that clients cannot reach: see checks/reach_watch.
inline constexpr std::string_view reach_check_prefix = "_service_reachable:";
// Whether this check keeps an instance out until its unit, which has just started, listens.
inline bool awaits_start(const CheckDefinition& check) {
    return check.id.starts_with(reach_check_prefix) && check.start_period.count() > 0;
}
// Its names if the instance has stopped listening. The first lasts while that may be a reload.
inline constexpr std::string_view just_closed_name = "Port just closed";
inline constexpr std::string_view closed_name = "Port closed";
inline bool is_of_closed_port(const CheckDefinition& check) {
    return check.id.starts_with(reach_check_prefix) &&
           (check.name == closed_name || check.name == just_closed_name);
}
inline bool is_port_just_closed(const Check& check) {
    return check.definition.name == just_closed_name && is_of_closed_port(check.definition);
}
// Its output begins so if no socket has the port. Hosts of all releases compare these words.
inline constexpr std::string_view no_listener_output = "nothing listens on port";
// The worst health of these checks, without that of a port that has just closed.
Health lasting_health(const std::vector<Check>& checks);

// With the service's id, the check of an instance that is kept out: see checks/flap_watch.
inline constexpr std::string_view flap_check_prefix = "_service_flapping:";
inline bool is_flap_check(const Check& check) {
    return check.definition.id.starts_with(flap_check_prefix);
}

// "<id>@<node>": the znode's name, and Curator's `id`.
std::string instance_name(std::string_view id, std::string_view node);
std::string service_path(std::string_view service);
std::string instance_path(std::string_view service, std::string_view id, std::string_view node);
std::string node_path(std::string_view node);

inline constexpr std::string_view services_root = "/services";
inline constexpr std::string_view nodes_root = "/roster/nodes";
inline constexpr std::string_view hosts_root = "/roster/hosts";
inline constexpr std::string_view kv_root = "/roster/kv";

// Whether the name is a single DNS label: letters, digits and inner hyphens, at most 63 octets.
bool is_dns_label(std::string_view name);

inline constexpr std::size_t checks_per_service_max = 64;     // and per node
inline constexpr std::size_t service_bytes_max = 64U << 10U;  // as JSON, without its checks
inline constexpr std::size_t outputs_bytes_max = 96U << 10U;  // of a record's checks together
inline constexpr std::size_t conditions_max = 16;             // of a node
inline constexpr std::size_t condition_bytes_max = 200;       // its name, and its text
inline constexpr std::chrono::hours warm_up_max{24};

// Sets omitted fields: the service's id, its checks' ids and names, and their service_id.
void complete(ServiceDefinition& service);

}  // namespace agent
