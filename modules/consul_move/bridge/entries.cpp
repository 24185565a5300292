#include "modules/consul_move/bridge/entries.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/imported_node.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::bridge {
namespace {

using sources::find_label;
using sources::Labels;

struct ConsulCheck : Check {
    bool has_run = false;
};
using ChecksByService = std::map<std::string, std::vector<ConsulCheck>>;  // "": of the node

constexpr std::size_t consul_instances_max = 100'000;
constexpr std::size_t reason_bytes_max = 400;
constexpr const char* copy_check_prefix = "roster:";
constexpr const char* hidden_items = "the token is not allowed to read all nodes and services";

// Leaves out the keys that a client may not register: `consul-version`, or Curator's with dots.
Labels portable_meta(Labels meta) {
    std::erase_if(meta, [](const auto& pair) {
        ServiceDefinition trial;
        trial.name = "trial";
        trial.meta.insert(pair);
        return !validate(trial).empty();
    });
    return meta;
}

ChecksByService read_consul_checks(const JsonReader& node) {
    ChecksByService checks;
    for (const auto& each : node.list("Checks")) {
        const JsonReader in(each, node.error());
        auto& check = checks[in.text("ServiceID")].emplace_back();
        check.definition.id = in.text("CheckID");
        check.definition.service_id = in.text("ServiceID");
        check.definition.notes = in.text("Notes");
        check.status = {parse_health(in.text("Status")).value_or(Health::critical),
                        in.text("Output")};
        // A check that fails may have no output, too.
        check.has_run =
            !check.status.output.empty() || in.number("CreateIndex") != in.number("ModifyIndex");
    }
    return checks;
}

ServiceDefinition read_consul_service(const JsonReader& in) {
    ServiceDefinition service;
    service.id = in.text("ID");
    service.name = in.text("Service");
    service.address = in.text("Address");
    service.port = read_default_port(in);
    service.tags = in.get<std::vector<std::string>>("Tags");
    service.meta = in.get<Labels>("Meta");
    service.weights = {in.inner("Weights").port("Passing", 1),
                       in.inner("Weights").port("Warning", 1)};
    const auto tagged = in.inner("TaggedAddresses");
    for (const auto& tag : tagged.keys())
        service.tagged_addresses[tag] = {tagged.inner(tag).text("Address"),
                                         tagged.inner(tag).port("Port")};
    return service;
}

// A check that has not run yet is critical.
void add_health(Entry& entry, const ConsulCheck& check) {
    const auto& id = check.definition.id;
    if (check.status.health == Health::passing) return;
    if (id == "serfHealth") entry.is_lost = true;
    const bool is_maintenance =
        id == "_node_maintenance" || id.starts_with("_service_maintenance:");
    if (check.status.health == Health::critical) {
        const bool is_first = entry.status.health != Health::critical;
        entry.is_unchecked = (is_first || entry.is_unchecked) && !check.has_run && !is_maintenance;
    }
    if (!is_maintenance && check.status.health <= entry.status.health) return;
    const auto reason = is_maintenance ? check.definition.notes : verdict::describe(check);
    entry.status = {check.status.health, valid_utf8(reason, reason_bytes_max)};
    entry.in_maintenance = is_maintenance;
}

coord::Fallible add_original(Entry entry, ChecksByService& checks, ConsulNode& to) {
    mend_addresses(entry.service);
    entry.service.meta = portable_meta(std::move(entry.service.meta));
    entry.service.meta[external_source_key] = consul_source;
    if (auto fault = validate(entry.service); !fault.empty())
        return coord::failure(std::move(fault));
    entry.status.health = Health::passing;
    for (const auto* of : {&checks[""], &checks[entry.service.id]})
        for (const auto& check : *of) add_health(entry, check);
    to.services[entry.service.name].push_back(std::move(entry));
    return {};
}

void add_copy(Entry copy, ChecksByService& checks, ConsulNode& to) {
    for (const auto& check : checks[copy.service.id])
        if (check.definition.id == copy_check_prefix + copy.service.id) copy.status = check.status;
    to.copies[key_of(copy).second] = copy;
}

void add_if_failing(const JsonReader& check, FailingChecks& to) {
    if (check.text("Status") != "passing") to[check.text("CheckID")] = check.number("ModifyIndex");
}

ConsulNode to_consul_node(const JsonReader& in, const std::string& datacenter) {
    ConsulNode node{{in.text("Node"),
                     in.text("Address"),
                     in.get<Labels>("TaggedAddresses"),
                     portable_meta(in.get<Labels>("Meta"))}};
    const auto& host = node.host;
    for (const auto& check : in.list("Checks"))
        add_if_failing(JsonReader(check, in.error()), node.failing);
    auto checks = read_consul_checks(in);
    const bool has_agent = std::ranges::any_of(
        checks[""], [](const Check& check) { return check.definition.id == "serfHealth"; });
    node.has_living_agent = has_agent && !node.failing.contains("serfHealth");
    // If a node that only has the name of a host of ours gets instances, they are somebody else's.
    node.is_marked = host.meta.contains(bridge_key) && !has_agent &&
                     (host.name.ends_with(roster_suffix) || in.list("Services").empty());
    node.is_own = node.is_marked && host.meta.at(bridge_key) == datacenter;
    if (!node.is_marked) node.host.meta.erase(bridge_key);
    for (const auto& each : in.list("Services")) {
        std::string fault;  // Consul takes any number for a port.
        const JsonReader service(each, fault);
        const Entry entry{host, read_consul_service(service)};
        if (node.is_own) add_copy(entry, checks, node);
        const bool is_of_servers = fold_case(entry.service.name) == servers_service;
        node.is_server = node.is_server || is_of_servers;
        if (node.is_marked || is_of_servers || !service.text("Kind").empty()) continue;
        const auto added =
            fault.empty() ? add_original(entry, checks, node) : coord::failure(fault);
        if (added.failed()) node.faults[entry.service.id] = added.why();
    }
    return node;
}

// Returns null if it is malformed.
boost::json::value parse_consul_reply(const net::HttpReply& reply) {
    boost::system::error_code malformed;
    return boost::json::parse(reply.body,
                              malformed,
                              boost::json::make_shared_resource<boost::json::monotonic_resource>());
}

boost::json::object host_json(const EntryHost& host, bool keeps_existing) {
    boost::json::object out;
    out["Node"] = host.name;
    out["Address"] = host.address;
    out["TaggedAddresses"] = value_json(host.tagged_addresses, &Keys::consul);
    out["NodeMeta"] = value_json(host.meta, &Keys::consul);
    out["SkipNodeUpdate"] = keeps_existing;
    return out;
}

Entry to_entry(const catalog::InstanceView& instance) {
    const auto& record = instance.record;
    Entry entry{.host = {std::string(record.node()), std::string(instance.address())},
                .is_unchecked = instance.is_starting() && !instance.is_drained(),
                .is_lost = instance.is_held()};
    entry.knows_host = instance.node && !instance.node->record.address.empty() && !entry.is_lost;
    if (instance.node) {
        const auto& node = instance.node->record;
        if (!node.address.empty()) entry.host.address = node.address;
        entry.host.tagged_addresses = node.tagged_addresses;
        entry.host.meta = node.meta;
        entry.is_frozen = node.external && node.meta.contains(copied_from_key);
    }
    auto& service = entry.service;
    service.id = record.id();
    service.name = record.service();
    service.address = entry.knows_host ? record.address() : instance.address();
    service.port = record.port();
    for (const auto tag : record.tags()) service.tags.emplace_back(tag);
    service.meta = record.meta();
    service.tagged_addresses = record.tagged_addresses();
    service.weights = record.weights();
    const auto rule = verdict::judge(instance, {.worst = Health::passing});
    entry.status = {
        instance.health(),
        valid_utf8(verdict::explain({.instance = &instance, .rule = rule}), reason_bytes_max)};
    return entry;
}

}  // namespace

CopyKey key_of(const Entry& entry) {
    return {fold_case(entry.host.name), fold_case(entry.service.id)};
}

std::uint16_t read_default_port(const JsonReader& service) {
    for (const auto& each : service.list("Ports"))
        if (const JsonReader port(each, service.error()); port.flag("Default"))
            return port.port("Port");
    return service.port("Port");
}

coord::Parsed<std::uint64_t> read_consul_index(const net::HttpReply& reply) {
    if (reply.find("X-Consul-Results-Filtered-By-ACLs") == "true") return {{}, hidden_items};
    if (reply.find("X-Consul-KnownLeader") == "false") return {{}, "it has no leader"};
    const auto index = net::parse_decimal(reply.find("X-Consul-Index"));
    if (!index) return {{}, "its reply has no index: is this Consul?"};
    return {static_cast<std::uint64_t>(std::max<std::int64_t>(*index, 1)), {}};
}

coord::Parsed<ConsulCatalog> read_consul_nodes(const net::HttpReply& reply,
                                               const std::string& datacenter,
                                               const ConsulNodes& known) {
    const auto index = read_consul_index(reply);
    if (!index.value) return {{}, index.error};
    const auto nodes = parse_consul_reply(reply);
    if (!nodes.is_array()) return {{}, "its reply is not a list of nodes"};
    if (nodes.get_array().empty())
        return {{}, std::string("it lists nothing, not even its servers: perhaps ") + hidden_items};
    ConsulCatalog read{.index = *index.value};
    std::string error;
    std::size_t instances = 0;
    bool has_servers = false;
    for (const auto& each : nodes.get_array()) {
        const JsonReader in(each, error);
        instances += in.list("Services").size();
        if (std::max(instances, nodes.get_array().size()) > consul_instances_max)
            return {{}, "it has more than 100,000 instances or nodes"};
        if (!in.text("PeerName").empty()) continue;
        const auto key = fold_case(in.text("Node"));
        const auto digest = std::hash<std::string>()(boost::json::serialize(each));
        auto& node = read.nodes[key];
        if (const auto was = known.find(key); was != known.end() && was->second->digest == digest) {
            node = was->second;
        } else {
            auto changed = to_consul_node(in, datacenter);
            changed.digest = digest;
            node = std::make_shared<const ConsulNode>(std::move(changed));
        }
        has_servers = has_servers || node->is_server;
    }
    if (!error.empty()) return {{}, "its list of nodes is not valid: " + error};
    if (!has_servers) return {{}, hidden_items};
    return {std::move(read), {}};
}

std::shared_ptr<const ConsulNode> read_consul_node(const net::HttpReply& reply,
                                                   const std::string& datacenter,
                                                   const ConsulNode& before) {
    const auto json = parse_consul_reply(reply);
    std::string error;
    auto node = to_consul_node(JsonReader(json, error), datacenter);
    if (!read_consul_index(reply).value || !error.empty() || node.host.name != before.host.name ||
        node.services.size() < before.services.size() || node.copies.size() < before.copies.size())
        return nullptr;
    return std::make_shared<const ConsulNode>(std::move(node));
}

std::optional<std::vector<std::string>> list_changed_nodes(const net::HttpReply& reply,
                                                           const ConsulNodes& known) {
    const auto checks = parse_consul_reply(reply);
    if (!checks.is_array()) return std::nullopt;
    std::map<std::string, FailingChecks> failing;
    std::string error;
    for (const auto& each : checks.get_array()) {
        const JsonReader check(each, error);
        add_if_failing(check, failing[fold_case(check.text("Node"))]);
    }
    std::vector<std::string> names;
    for (const auto& [key, node] : known) {
        const auto listed = failing.extract(key);
        if (listed ? listed.mapped() != node->failing : !node->failing.empty())
            names.push_back(node->host.name);
    }
    if (!error.empty() || !failing.empty()) return std::nullopt;
    return names;
}

Entries list_entries(const catalog::ServiceView* service) {
    Entries entries;
    if (service == nullptr || fold_case(service->name) == servers_service) return entries;
    for (const auto& instance : service->instances) {
        const auto& record = instance.record;
        const bool is_copy = record.external() && record.node().ends_with(bridged_suffix) &&
                             find_label(record.meta(), external_source_key) == consul_source;
        // An import may have brought our own copies back.
        const bool is_back = instance.node && instance.node->record.meta.contains(bridge_key);
        if (!is_copy && !is_back) entries.push_back(to_entry(instance));
    }
    return entries;
}

std::optional<EntryHost> to_host(const catalog::NodeView* node) {
    if (node == nullptr || is_imported(node->record)) return std::nullopt;
    const auto& record = node->record;
    return EntryHost{record.name, record.address, record.tagged_addresses, record.meta};
}

InstanceRecord to_roster_instance(const Entry& entry) {
    InstanceRecord instance;
    instance.service = entry.service;
    instance.node = bridged_name(entry.host.name);
    instance.node_address = entry.host.address;
    auto& check = instance.checks.emplace_back();
    check.definition.id = "consul:" + entry.service.id;
    check.definition.name = "Health in Consul";
    check.definition.service_id = entry.service.id;
    check.status = entry.status;
    if (entry.in_maintenance) {
        instance.drain = Drain{.reason = entry.status.output, .now = true};
        check.status = {Health::passing, {}};
    }
    return instance;
}

NodeRecord to_roster_node(const EntryHost& host) {
    NodeRecord node;
    node.name = bridged_name(host.name);
    node.address = host.address;
    node.tagged_addresses = host.tagged_addresses;
    node.meta = host.meta;
    mend_addresses(node);
    return node;
}

Entry to_consul_copy(Entry entry, const std::string& datacenter) {
    entry.host = to_consul_host(std::move(entry.host), datacenter);
    entry.host.name += roster_suffix;
    entry.service.meta = portable_meta(std::move(entry.service.meta));
    entry.service.meta.try_emplace(external_source_key, "roster");
    return entry;
}

std::string registration_json(const Entry& copy) {
    boost::json::object check;
    check["CheckID"] = copy_check_prefix + copy.service.id;
    check["Name"] = "Health in Roster";
    check["ServiceID"] = copy.service.id;
    check["Status"] = format(copy.status.health);
    check["Output"] = copy.status.output;
    auto out = host_json(copy.host, !copy.knows_host);
    out["Service"] = consul_json(copy.service);
    out["Check"] = std::move(check);
    return boost::json::serialize(out);
}

EntryHost to_consul_host(EntryHost host, const std::string& datacenter) {
    host.meta = portable_meta(std::move(host.meta));
    host.meta[bridge_key] = datacenter;
    return host;
}

std::string host_registration_json(const EntryHost& host, bool is_new) {
    return boost::json::serialize(host_json(host, is_new));
}

std::string deregistration_json(const std::string& node, const std::string& id) {
    boost::json::object out;
    out["Node"] = node;
    if (!id.empty()) out["ServiceID"] = id;
    return boost::json::serialize(out);
}

}  // namespace agent::bridge
