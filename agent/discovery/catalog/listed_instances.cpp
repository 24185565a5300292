#include "agent/discovery/catalog/listed_instances.hpp"

#include "agent/discovery/catalog/instance_list.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

namespace agent::catalog {
namespace {

using Place = std::pair<std::string_view, std::uint16_t>;

InstanceRecord to_record(const std::string& service, const net::HostPort& place) {
    InstanceRecord record;
    record.external = true;
    record.service.name = service;
    record.service.id = service + ":" + (place.port == 0 ? place.host : net::format(place));
    record.service.address = place.host;
    record.service.port = place.port;
    record.node = record.node_address = place.host;  // as for Curator's instances
    return record;
}

}  // namespace

bool ListedInstances::put(const std::string& service, const coord::CachedZnode& znode) {
    const auto known = lists_.find(service);
    const bool had = known != lists_.end();
    const auto read = parse_instance_list(znode.data);
    if (!read) {
        if (!had) return false;
        if (!znode.data.empty())
            coord::logger("agent.catalog")
                .warn("list of instances replaced by another text path={} instances={}",
                      znode.path,
                      known->second.instances.size());
        lists_.erase(known);
        return true;
    }
    auto& list = had ? known->second : lists_[service];
    list.had_registered = znode.stat.cversion > 0;
    faults_.add(read->faults);
    if (read->faults == 0)
        list.fault.reset();
    else if (!list.fault)
        list.fault
            .emplace(
                "agent.catalog", "list_faulty", coord::Severity::notice, coord::FaultScope::tree)
            .raise(fmt::format(
                "entries left out of a list of instances path={} left_out={} first=\"{}\" stay={}",
                znode.path,
                read->faults,
                escape_component(read->fault),
                read->places.size()));
    list.instances.clear();
    list.instances.reserve(read->places.size());
    for (const auto& place : read->places) {
        const auto name = mark + net::format(place);
        list.instances.emplace_back(PackedRecord(to_record(service, place), name),
                                    to_index(znode.stat.czxid),
                                    to_index(znode.stat.mzxid),
                                    znode.stat.mtime);
    }
    std::sort(list.instances.begin(), list.instances.end(), in_order);
    return true;
}

bool ListedInstances::is_endangered(const std::string& service, bool has_registered) {
    const auto list = lists_.find(service);
    if (list == lists_.end()) return false;
    return std::exchange(list->second.had_registered, has_registered) && !has_registered;
}

void ListedInstances::restore(const ServiceView& service) {
    std::vector<InstanceView> listed;
    std::copy_if(
        service.instances.begin(), service.instances.end(), std::back_inserter(listed), is_listed);
    if (!listed.empty()) lists_[service.name].instances = std::move(listed);
}

std::vector<InstanceView> ListedInstances::find(const std::string& service,
                                                const Instances& registered) const {
    const auto list = lists_.find(service);
    if (list == lists_.end()) return {};
    std::set<Place> taken;
    for (const auto& instance : registered) {
        taken.emplace(instance.address(), instance.record.port());
        taken.emplace(instance.address(), 0);  // An entry without a port means the host.
    }
    std::vector<InstanceView> found;
    for (const auto& instance : list->second.instances)
        if (!taken.contains({instance.address(), instance.record.port()}))
            found.push_back(instance);
    return found;
}

}  // namespace agent::catalog
