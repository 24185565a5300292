#include "modules/consul_move/bridge/plan.hpp"

#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "modules/consul_move/bridge/entries.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::bridge {
namespace {

using Place = std::pair<std::string, std::uint16_t>;

Place place_of(const Entry& entry) {
    const auto& service = entry.service;
    return {fold_case(service.address.empty() ? entry.host.address : service.address),
            service.port};
}

std::string name_entry(const Entry& entry) { return entry.service.id + " on " + entry.host.name; }

// Returns those of `originals` that the side with `others` needs a copy of.
std::vector<const Entry*> choose_copies(const Entries& originals, const Entries& others) {
    std::map<Place, bool> is_judged;  // by a working agent of that side
    for (const auto& other : others)
        is_judged[place_of(other)] |= !other.is_lost && !other.is_unchecked;
    std::vector<const Entry*> chosen;
    for (const auto& entry : originals) {
        const auto twin = is_judged.find(place_of(entry));
        const bool serves = !entry.is_lost && entry.status.health != Health::critical;
        if (twin == is_judged.end() || (serves && !twin->second) ||
            sources::find_label(entry.service.meta, bridge_key) == "always")
            chosen.push_back(&entry);
    }
    return chosen;
}

bool is_written(const EntryHost& wanted, const EntryHost& found) {
    return wanted.address == found.address && wanted.meta == found.meta &&
           wanted.tagged_addresses == found.tagged_addresses;
}

bool is_written(const Entry& wanted, const ConsulNode& node, const std::string& id) {
    const auto found = node.copies.find(id);
    return found != node.copies.end() && wanted.service == found->second.service &&
           wanted.status == found->second.status &&
           (!wanted.knows_host || is_written(wanted.host, node.host));
}

std::vector<std::string> list_outdated(const Entries& of_roster, const Entries& of_consul) {
    std::map<CopyKey, const Entry*> frozen;
    for (const auto& entry : of_roster)
        if (entry.is_frozen) frozen[key_of(entry)] = &entry;
    for (const auto& original : of_consul) {
        const auto copy = frozen.find(key_of(original));
        if (copy != frozen.end() && place_of(*copy->second) == place_of(original) &&
            copy->second->status.health == original.status.health)
            frozen.erase(copy);
    }
    std::vector<std::string> names;
    names.reserve(frozen.size());
    for (const auto& [key, entry] : frozen) names.push_back(name_entry(*entry));
    return names;
}

}  // namespace

void BridgePlan::take_consul(const ConsulNodes& all) {
    std::vector<std::string> gone;
    for (const auto& [key, node] : consul_)
        if (!all.contains(key)) gone.push_back(key);
    for (const auto& key : gone) take_consul_node(key, nullptr);
    for (const auto& [key, node] : all)
        if (find_consul_node(key) != node.get()) take_consul_node(key, node);
}

void BridgePlan::take_consul_node(const std::string& name, std::shared_ptr<const ConsulNode> node) {
    static const ConsulNode none;
    const auto key = fold_case(name);
    const auto known = consul_.extract(key);
    const auto& before = (known ? *known.mapped() : none).services;
    const auto& after = (node ? *node : none).services;
    for (const auto& [service, entries] : before) {
        if (after.contains(service)) continue;
        services_[service].consul_nodes.erase(key);
        changed_.insert(service);
    }
    for (const auto& [service, entries] : after) {
        if (before.contains(service) && before.at(service) == entries) continue;
        services_[service].consul_nodes.insert(key);
        changed_.insert(service);
    }
    changed_hosts_.insert(key);
    if (node) consul_[key] = std::move(node);
}

void BridgePlan::take_roster(const std::string& service, Entries entries) {
    services_[service].of_roster = std::move(entries);
    changed_.insert(service);
}

void BridgePlan::take_roster_node(const std::string& name, std::optional<EntryHost> host) {
    const auto key = fold_case(name);
    changed_hosts_.insert(key);
    roster_hosts_.erase(key);
    named_in_consul_.erase(key);
    if (!host) return;
    roster_hosts_.insert(key);
    const bool is_copy = host->meta.contains(copied_from_key) || host->meta.contains(bridge_key);
    if (!is_copy && !host->address.empty())
        named_in_consul_[key] = to_consul_host(std::move(*host), datacenter_);
}

std::string BridgePlan::find_unknown_copy() const {
    for (const auto& [key, node] : consul_) {
        const auto host =
            key.ends_with(roster_suffix) ? key.substr(0, key.rfind(roster_suffix)) : key;
        if (node->is_own && !roster_hosts_.contains(key) && !roster_hosts_.contains(host))
            return node->host.name;
    }
    return {};
}

RosterChanges BridgePlan::take_changes() {
    for (const auto& [instance, name] : std::exchange(clashes_, {})) changed_.insert(name);
    for (const auto& name : changed_)
        for (const auto& key : std::exchange(services_[name].in_consul, {})) in_consul_.erase(key);
    RosterChanges changes;
    for (const auto& name : std::exchange(changed_, {})) {
        auto& service = services_[name];
        Entries of_consul;
        for (const auto& key : service.consul_nodes) {
            const auto& entries = consul_.at(key)->services.at(name);
            of_consul.insert(of_consul.end(), entries.begin(), entries.end());
        }
        copy_to_roster(service, of_consul, changes);
        if (!only_reads_) copy_to_consul(service, of_consul);
        service.outdated = list_outdated(service.of_roster, of_consul);
        if (service.of_roster.empty() && of_consul.empty()) services_.erase(name);
    }
    for (const auto& key : std::exchange(changed_hosts_, {})) copy_host_to_roster(key, changes);
    return changes;
}

void BridgePlan::copy_to_roster(Service& service, const Entries& of_consul, RosterChanges& to) {
    const auto count_of = [this](const Entry& entry) -> std::size_t& {
        return hosts_[*changed_hosts_.insert(key_of(entry).first).first].instances;
    };
    auto before = std::exchange(service.in_roster, {});
    for (const auto* entry : choose_copies(of_consul, service.of_roster)) {
        const auto path =
            instance_path(entry->service.name, entry->service.id, bridged_name(entry->host.name));
        if (!service.in_roster.try_emplace(path, *entry).second) continue;
        const auto known = before.extract(path);
        if (!known) ++count_of(*entry);
        if (!known || known.mapped() != *entry) to.instances[path] = to_roster_instance(*entry);
    }
    for (const auto& [path, entry] : before) {
        to.instances[path] = std::nullopt;
        --count_of(entry);
    }
}

void BridgePlan::copy_host_to_roster(const std::string& key, RosterChanges& to) {
    auto& [host, instances] = hosts_[key];
    const auto* node = find_consul_node(key);
    std::optional<EntryHost> wanted;
    if (node != nullptr && !node->is_marked && (instances > 0 || !roster_hosts_.contains(key)))
        wanted = node->host;
    if (host != wanted) {
        if (host) to.nodes[bridged_name(host->name)] = std::nullopt;
        if (wanted) to.nodes[bridged_name(wanted->name)] = to_roster_node(*wanted);
        host = std::move(wanted);
    }
    if (!host) hosts_.erase(key);
}

void BridgePlan::copy_to_consul(Service& service, const Entries& of_consul) {
    for (const auto* entry : choose_copies(service.of_roster, of_consul)) {
        if (entry->is_frozen) continue;
        const auto copy = to_consul_copy(*entry, datacenter_);
        const auto key = key_of(copy);
        const auto neighbour = in_consul_.lower_bound({key.first, ""});
        const bool is_other_node = neighbour != in_consul_.end() &&
                                   neighbour->first.first == key.first &&
                                   neighbour->second.host.name != copy.host.name;
        if (!is_other_node && in_consul_.try_emplace(key, copy).second)
            service.in_consul.push_back(key);
        else
            clashes_[name_entry(*entry)] = entry->service.name;
    }
}

const ConsulNode* BridgePlan::find_consul_node(const std::string& key) const {
    const auto found = consul_.find(key);
    return found == consul_.end() ? nullptr : found->second.get();
}

// Whether this node of Consul should have copies of our instances.
bool BridgePlan::has_copies(const std::string& key) const {
    const auto next = in_consul_.lower_bound({key, ""});
    return next != in_consul_.end() && next->first.first == key;
}

std::vector<ConsulWrite> BridgePlan::list_writes() const {
    if (only_reads_) return {};
    std::vector<ConsulWrite> writes;
    const auto* const to_register = "/v1/catalog/register";
    for (const auto& [key, copy] : in_consul_) {
        const auto* node = find_consul_node(key.first);
        if (node == nullptr || (node->is_own && !is_written(copy, *node, key.second)))
            writes.push_back({name_entry(copy), to_register, registration_json(copy)});
    }
    for (const auto& [key, host] : named_in_consul_) {
        const auto* node = find_consul_node(key);
        if (!has_copies(key) &&
            (node == nullptr || (node->is_own && !is_written(host, node->host))))
            writes.push_back(
                {host.name, to_register, host_registration_json(host, node == nullptr)});
    }
    const auto* const deregister = "/v1/catalog/deregister";
    for (const auto& [key, node] : consul_) {
        if (!node->is_own) continue;
        const auto& name = node->host.name;
        if (!has_copies(key) && !named_in_consul_.contains(key)) {
            writes.push_back({name, deregister, deregistration_json(name, "")});
            continue;
        }
        for (const auto& [id, copy] : node->copies)
            if (!in_consul_.contains({key, id}))
                writes.push_back(
                    {name_entry(copy), deregister, deregistration_json(name, copy.service.id)});
    }
    return writes;
}

std::map<std::string, std::string> BridgePlan::list_faults() const {
    std::map<std::string, std::string> faults;
    for (const auto& [key, node] : consul_) {
        for (const auto& [id, why] : node->faults) faults[id + " on " + node->host.name] = why;
        if (!only_reads_) continue;
        for (const auto& [id, copy] : node->copies)
            faults[name_entry(copy)] = "it only reads now, so nothing updates the copy that Consul "
                                       "still has. Deregister that node in Consul";
    }
    for (const auto& [instance, name] : clashes_)
        faults[instance] = "Consul ignores case, so it cannot tell its node or id from another one";
    for (const auto& [name, service] : services_)
        for (const auto& instance : service.outdated)
            faults[instance] = "the import has copied that node, and Consul's instance has changed "
                               "or gone since. Deregister the node in Roster";
    for (const auto& [key, copy] : in_consul_)
        if (const auto* node = find_consul_node(key.first); node != nullptr && !node->is_own)
            faults[name_entry(copy)] =
                "Consul has a node of that name that the bridge did not create";
    return faults;
}

}  // namespace agent::bridge
