#include "modules/kubernetes/followed_slices.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/parsed.hpp"
#include "modules/kubernetes/objects.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::kubernetes {
namespace {

using sources::find_label;

std::string service_name_of(const Object& slice) {
    const auto name = find_label(slice.labels, service_name_label);
    return name.empty() ? slice.name : name;
}

std::string service_key_of(const Object& slice) {
    return slice.space + "/" + service_name_of(slice);
}

coord::Parsed<ServiceDefinition> read_slice_labels(const Object& slice,
                                                   sources::LeftOut& left_out) {
    ServiceDefinition service;
    service.name = service_name_of(slice);
    service.meta[external_source_key] = "";  // It counts for the limit.
    auto fault = sources::read_labels(slice.labels, {"roster.port"}, '_', service, left_out);
    if (fault.empty()) fault = validate(service);
    if (fault.empty() && fold_case(service.name) == servers_service)
        fault = "the name " + service.name + " is reserved for Roster's servers";
    if (!fault.empty()) return {{}, fault};
    return {std::move(service), {}};
}

std::string name_slice_ports(const Object& slice) {
    std::string names;
    for (const auto& [name, number] : slice.ports) {
        if (!names.empty()) names += ", ";
        names += name.empty() ? std::to_string(number) : fmt::format("{} ({})", name, number);
    }
    return names;
}

std::string namespace_of(const std::string& key) { return key.substr(0, key.find('/')); }

// Its Service asks that it is found all the same, as members of a cluster must find each other to
// become ready. So it stays in DNS, but does not pass.
Check unready_check(const ServiceDefinition& service) {
    Check check{
        {},
        {Health::warning, "its pod is not ready, and its Service has publishNotReadyAddresses"}};
    check.definition.id = "pod:" + service.id;
    check.definition.name = "Pod";
    check.definition.service_id = service.id;
    return check;
}

bool is_passing_pod(const InstanceRecord& instance) {
    return !instance.drain && instance.checks.empty();
}

bool is_ipv6(const std::string& address) { return address.find(':') != std::string::npos; }

// Takes the same pod from another slice, or another pod of the same node.
void merge_instance(InstanceRecord& known, InstanceRecord other) {
    auto& service = known.service;
    if (is_ipv6(service.address) == is_ipv6(other.service.address)) {
        if (!is_passing_pod(known) && !other.drain) known = std::move(other);
        return;
    }
    if (is_ipv6(service.address)) std::swap(service.address, other.service.address);
    service.tagged_addresses["lan_ipv6"] = {other.service.address, service.port};
}

}  // namespace

// ---- what is reported

void FollowedSlices::put(Resource resource, Object object) {
    const auto key = object.key();
    if (const auto* known = find(resource, key); known != nullptr && *known == object) return;
    remove(resource, key);
    touch(resource, object, true);
    objects_[resource][key] = std::move(object);
}

void FollowedSlices::remove(Resource resource, const std::string& key) {
    if (const auto gone = objects_[resource].extract(key)) touch(resource, gone.mapped(), false);
}

void FollowedSlices::replace(Resource resource, std::vector<Object> objects) {
    std::set<std::string> gone;
    for (const auto& [key, object] : objects_[resource]) gone.insert(key);
    for (auto& object : objects) {
        gone.erase(object.key());
        put(resource, std::move(object));
    }
    for (const auto& key : gone) remove(resource, key);
}

std::size_t FollowedSlices::count(Resource resource) const {
    return objects_.contains(resource) ? objects_.at(resource).size() : 0;
}

void FollowedSlices::touch(Resource resource, const Object& object, bool exists) {
    if (resource == Resource::nodes) {
        are_all_changed_ = true;
        return;
    }
    const auto key = resource == Resource::slices ? service_key_of(object) : object.key();
    changed_.insert(key);
    if (resource != Resource::slices) return;
    if (exists)
        services_[key].slices.insert(object.key());
    else
        services_[key].slices.erase(object.key());
}

const Object* FollowedSlices::find(Resource resource, const std::string& key) const {
    const auto all = objects_.find(resource);
    if (all == objects_.end()) return nullptr;
    const auto found = all->second.find(key);
    return found == all->second.end() ? nullptr : &found->second;
}

// ---- what follows

sources::InstanceChanges FollowedSlices::take_changes() {
    if (std::exchange(are_all_changed_, false))
        for (const auto& [key, service] : services_) changed_.insert(key);
    sources::InstanceChanges changes;
    for (const auto& key : std::exchange(changed_, {})) {
        auto& service = services_[key];
        Findings found;
        auto before = std::exchange(service.instances, list_instances(service, found));
        for (const auto& path : std::exchange(service.unready, found.unready))
            unready_changes_[path] = false;
        for (const auto& path : service.unready) unready_changes_[path] = true;
        note_problem(key, service, std::move(found));
        note_name(key, service);
        for (const auto& [path, instance] : service.instances) {
            const auto known = before.extract(path);
            if (!known || known.mapped() != instance) changes[path] = instance;
        }
        for (const auto& [path, instance] : before) changes[path] = std::nullopt;
        if (service.slices.empty()) services_.erase(key);
    }
    return changes;
}

// Slices may differ in their ports, and for a moment in their labels. So one good slice is enough.
FollowedSlices::Instances FollowedSlices::list_instances(const Service& service,
                                                         Findings& found) const {
    Instances instances;
    for (const auto& slice_key : service.slices) {
        const auto& slice = *find(Resource::slices, slice_key);
        auto declared = read_slice_labels(slice, found.left_out);
        if (!declared.value) found.fault = declared.error;
        if (!declared.value || slice.endpoints.empty()) continue;
        const auto port = choose_port(slice);
        if (!port.value) found.fault = port.error;
        if (!port.value) continue;
        declared.value->port = *port.value;
        add_instances(slice, *declared.value, instances, found);
        const auto is_unready = [](const auto& one) { return !one.is_terminating; };
        if (std::ranges::any_of(slice.endpoints, is_unready)) found.awaited = declared.value->name;
    }
    return instances;
}

void FollowedSlices::note_problem(const std::string& key, const Service& service, Findings found) {
    problems_.erase(key);
    const auto* object = find(Resource::services, key);
    if (object == nullptr && service.slices.empty()) return;
    if (object != nullptr && object->is_external_name)
        found.fault =
            "it has the type ExternalName, and so no pods: register the host that it names";
    const auto& instances = service.instances;
    const auto subject = fmt::format("Service {} of {}", key, config_.name);
    Problem problem{.about = config_.name + " " + key,
                    .next_here = "kubectl -n " + shell_word(namespace_of(key)) +
                                 " describe service " + shell_word(key.substr(key.find('/') + 1))};
    const auto passes = [](const auto& one) { return is_passing_pod(one.second); };
    if (instances.empty() && !found.fault.empty()) {
        problem.name = "kubernetes_refused";
        problem.text = subject + " is not registered: " + found.fault;
    } else if (!found.awaited.empty() && std::ranges::none_of(instances, passes)) {
        problem.name = "kubernetes_not_ready";
        problem.text = "no pod of " + subject + " is ready";
        problem.service = found.awaited;
    } else if (!found.left_out.empty()) {
        problem.name = "kubernetes_left_out";
        problem.text = subject + " is followed, but not with all labels: " + found.left_out.text();
        problem.severity = found.left_out.severity();
    } else if (instances.empty()) {
        problem.name = "kubernetes_empty";
        problem.text = subject + " has no pod";
        problem.severity = Severity::notice;
    } else {
        return;
    }
    problems_[key] = std::move(problem);
}

void FollowedSlices::note_name(const std::string& key, Service& service) {
    const auto& instances = service.instances;
    const auto name = instances.empty() ? "" : fold_case(instances.begin()->second.service.name);
    const auto former = std::exchange(service.name, name);
    if (former == name) return;
    keys_by_name_[former].erase(key);
    if (!name.empty()) keys_by_name_[name].insert(key);
    for (const auto& each : {former, name}) {
        const auto& keys = keys_by_name_[each];
        if (!keys.empty() && namespace_of(*keys.begin()) != namespace_of(*keys.rbegin()))
            merged_names_.insert(each);
        else
            merged_names_.erase(each);
        if (keys.empty()) keys_by_name_.erase(each);
    }
}

coord::Parsed<std::uint16_t> FollowedSlices::choose_port(const Object& slice) const {
    const auto label = find_label(slice.labels, "roster.port");
    const auto number = net::parse_decimal(label).value_or(0);
    if (slice.ports.empty() && slice.needs_port && number == 0)
        return {{}, "its pods have no port with the name in its targetPort"};
    // A headless Service need not have ports.
    if (slice.ports.empty() && !config_.uses_node_ports) {
        if (label.empty() || (number > 0 && number <= UINT16_MAX))
            return {static_cast<std::uint16_t>(number), {}};
        return {{}, sources::name_wrong_label("roster.port", "a port from 1 to 65535")};
    }
    const auto differs = [&](const auto& port) {
        const auto& first = slice.ports.front();
        return config_.uses_node_ports ? port != first : port.number != first.number;
    };
    if (label.empty() && std::ranges::any_of(slice.ports, differs))
        return {{}, "it has several ports: set roster.port to one of " + name_slice_ports(slice)};
    const auto chosen = std::ranges::find_if(slice.ports, [&](const auto& port) {
        return label.empty() || port.name == label || (number != 0 && port.number == number);
    });
    if (chosen == slice.ports.end() && !slice.ports.empty())
        return {{}, sources::name_wrong_label("roster.port", "one of " + name_slice_ports(slice))};
    if (!config_.uses_node_ports && chosen->number == 0)
        return {{}, "the port in its EndpointSlice has no number from 1 to 65535"};
    if (!config_.uses_node_ports) return {chosen->number, {}};
    if (const auto* service = find(Resource::services, service_key_of(slice));
        service != nullptr && chosen != slice.ports.end()) {
        const auto outer = std::ranges::find(service->ports, chosen->name, &NamedNumber::name);
        if (outer != service->ports.end() && outer->number != 0) return {outer->number, {}};
    }
    return {{}, "it has no node port: give it the type NodePort"};
}

void FollowedSlices::add_instances(const Object& slice,
                                   const ServiceDefinition& service,
                                   Instances& to,
                                   Findings& found) const {
    for (const auto& endpoint : slice.endpoints) {
        InstanceRecord instance;
        instance.service = service;
        auto name = endpoint.pod.empty() ? endpoint.address : endpoint.pod;
        instance.service.address = endpoint.address;
        if (config_.uses_node_ports) {
            const auto* node = find(Resource::nodes, "/" + endpoint.node);
            if (node == nullptr || node->address.empty()) continue;
            name = node->name;
            instance.service.address = node->address;
        }
        instance.service.id = fmt::format("{}.{}.{}", slice.space, service_name_of(slice), name);
        instance.service.zone = endpoint.zone;
        if (endpoint.is_terminating)
            instance.drain = Drain{"its pod is terminating"};
        else if (!endpoint.is_serving)
            instance.checks.push_back(unready_check(instance.service));
        const auto path = instance_path(service.name, instance.service.id, config_.name);
        if (!endpoint.is_ready && !endpoint.is_terminating)
            found.unready.insert(path);
        else if (const auto [known, is_new] = to.try_emplace(path, instance); !is_new)
            merge_instance(known->second, std::move(instance));
    }
}

Problems FollowedSlices::problems() const {
    if (services_.empty() && problems_.empty())
        return {{.name = "kubernetes_empty",
                 .text = "no Service of " + config_.name +
                         (config_.only_namespace.empty() ? "" : " in " + config_.only_namespace) +
                         " has the label roster.name and an EndpointSlice",
                 .severity = Severity::notice,
                 .about = config_.name}};
    Problems many;
    for (const auto& [key, problem] : problems_) many.push_back(problem);
    for (const auto& name : merged_names_) {
        const auto& keys = keys_by_name_.at(name);
        many.push_back(
            {.name = "kubernetes_merged",
             .text = fmt::format("clients of {} get the pods of several namespaces of {}, such "
                                 "as those of the Services {} and {}: to keep them apart, "
                                 "give each its own roster.name",
                                 name,
                                 config_.name,
                                 *keys.begin(),
                                 *keys.rbegin()),
             .severity = Severity::notice,
             .about = config_.name + " " + name,
             .next = "roster services " + shell_word(name)});
    }
    Problems all;
    sources::add_first_problems(all, std::move(many), "Services");
    return all;
}

}  // namespace agent::kubernetes
