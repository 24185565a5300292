#include "modules/consul_move/bridge/plan.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "modules/consul_move/bridge/entries.hpp"

#include <cstdint>
#include <map>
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

bool is_written(const Entry& wanted, const Entry& found) {
    const auto& [name, address, tagged_addresses, meta] = found.host;
    const bool has_host = wanted.host.address == address && wanted.host.meta == meta &&
                          wanted.host.tagged_addresses == tagged_addresses;
    return wanted.service == found.service && wanted.status == found.status &&
           (has_host || !wanted.knows_host);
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

void BridgePlan::take_consul(ConsulCatalog catalog) {
    for (const auto& [name, entries] : catalog.services) {
        const auto known = consul_.services.extract(name);
        if (!known || known.mapped() != entries) changed_.insert(name);
    }
    for (const auto& [name, entries] : consul_.services) changed_.insert(name);
    consul_ = std::move(catalog);
}

void BridgePlan::take_roster(const std::string& service, Entries entries) {
    services_[service].of_roster = std::move(entries);
    changed_.insert(service);
}

RosterChanges BridgePlan::take_changes() {
    for (const auto& [instance, name] : std::exchange(clashes_, {})) changed_.insert(name);
    for (const auto& name : changed_)
        for (const auto& key : std::exchange(services_[name].in_consul, {})) in_consul_.erase(key);
    RosterChanges changes;
    const Entries none;
    for (const auto& name : std::exchange(changed_, {})) {
        auto& service = services_[name];
        const auto found = consul_.services.find(name);
        const auto& of_consul = found == consul_.services.end() ? none : found->second;
        copy_to_roster(service, of_consul, changes);
        copy_to_consul(service, of_consul);
        service.outdated = list_outdated(service.of_roster, of_consul);
        if (service.of_roster.empty() && of_consul.empty()) services_.erase(name);
    }
    return changes;
}

void BridgePlan::copy_to_roster(Service& service, const Entries& of_consul, RosterChanges& to) {
    auto before = std::exchange(service.in_roster, {});
    for (const auto* entry : choose_copies(of_consul, service.of_roster)) {
        auto instance = to_roster_instance(*entry);
        const auto path = instance_path(entry->service.name, entry->service.id, instance.node);
        if (!service.in_roster.try_emplace(path, *entry).second) continue;
        auto& [host, instances] = hosts_[entry->host.name];
        if (instances == 0 || host != entry->host)
            to.nodes[instance.node] = to_roster_node(entry->host);
        host = entry->host;
        const auto known = before.extract(path);
        if (!known) ++instances;
        if (!known || known.mapped() != *entry) to.instances[path] = std::move(instance);
    }
    for (const auto& [path, entry] : before) {
        to.instances[path] = std::nullopt;
        if (--hosts_[entry.host.name].instances > 0) continue;
        hosts_.erase(entry.host.name);
        to.nodes[to_roster_node(entry.host).name] = std::nullopt;
    }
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

std::vector<ConsulWrite> BridgePlan::list_writes() const {
    std::vector<ConsulWrite> writes;
    for (const auto& [key, copy] : in_consul_) {
        const auto found = consul_.copies.find(key);
        if (found != consul_.copies.end() && is_written(copy, found->second)) continue;
        if (consul_.other_nodes.contains(key.first)) continue;
        writes.push_back({name_entry(copy), "/v1/catalog/register", registration_json(copy)});
    }
    const auto is_used = [this](const std::string& node) {
        const auto next = in_consul_.lower_bound({node, ""});
        return next != in_consul_.end() && next->first.first == node;
    };
    const auto* const deregister = "/v1/catalog/deregister";
    for (const auto& [key, copy] : consul_.copies)
        if (!in_consul_.contains(key) && is_used(key.first))
            writes.push_back({name_entry(copy),
                              deregister,
                              deregistration_json(copy.host.name, copy.service.id)});
    for (const auto& [key, name] : consul_.own_nodes)
        if (!is_used(key)) writes.push_back({name, deregister, deregistration_json(name, "")});
    return writes;
}

std::map<std::string, std::string> BridgePlan::list_faults() const {
    auto faults = consul_.faults;
    for (const auto& [instance, name] : clashes_)
        faults[instance] = "Consul ignores case, so it cannot tell its node or id from another one";
    for (const auto& [name, service] : services_)
        for (const auto& instance : service.outdated)
            faults[instance] = "the import has copied that node, and Consul's instance has changed "
                               "or gone since. Deregister the node in Roster";
    for (const auto& node : consul_.other_nodes)
        for (auto next = in_consul_.lower_bound({node, ""});
             next != in_consul_.end() && next->first.first == node;
             ++next)
            faults[name_entry(next->second)] = "Consul has a node of that name that is not ours";
    return faults;
}

}  // namespace agent::bridge
