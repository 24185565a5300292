#include "http/consul/catalog.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/external_check.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/consul/query_failover.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/consul/agent_writes.hpp"
#include "http/consul/bodies.hpp"
#include "http/consul/deed.hpp"
#include "http/consul/lists.hpp"
#include "http/consul/node_lists.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/json.hpp"
#include "http/server/learn.hpp"
#include "http/server/site_scope.hpp"

#include <boost/json.hpp>

#include <set>

namespace http {
namespace {

// Returns the error in a catalog registration, in Consul's words; empty if there is none.
std::string wrong_with(const CatalogRegistration& registration) {
    if (registration.node.name.empty()) return "Must provide node";
    if (registration.node.address.empty() && !registration.skip_node_update) {
        return "Must provide address if SkipNodeUpdate is not set";
    }
    if (registration.service && registration.service->name.empty()) {
        return "Must provide service name with ID";
    }
    auto of_addresses = agent::find_address_fault(registration.node);
    if (of_addresses.empty() && registration.service)
        of_addresses = agent::find_address_fault(*registration.service);
    if (!of_addresses.empty()) return of_addresses;
    for (const auto& check : registration.checks) {
        if (check.definition.id.empty()) return "Missing check name";
        const auto fault = agent::find_fault_of_external(check.definition);
        if (!fault.empty()) return "Invalid check: " + fault;
    }
    return {};
}

// The services with this id on the node.
std::set<std::string_view>
services_of(const Api& api, const std::string& node, const std::string& service_id) {
    std::set<std::string_view> names;
    for (const auto& [name, service] : api.catalog.services())
        for (const auto& instance : service.view->instances)
            if (instance.record.id() == service_id &&
                agent::catalog::is_same_name(instance.record.node(), node))
                names.emplace(name);
    return names;
}

agent::registry::Verdict
refuse_registration(Api& api, const Principal& who, const CatalogRegistration& registration) {
    using agent::rights::Resource;
    constexpr auto write = agent::rights::Access::write;
    const auto& node = registration.node.name;
    if (auto refused = api.gate.refuse(who, Resource::node, node, write)) return refused;
    if (who.rules->covers(Resource::service, "", write)) return {};
    if (registration.service) {
        const auto& name = registration.service->name;
        if (auto refused = api.gate.refuse(who, Resource::service, name, write)) return refused;
    }
    for (const auto& check : registration.checks) {
        const auto& id = check.definition.service_id;
        if (id.empty()) continue;
        for (const auto name : services_of(api, node, id))
            if (auto refused = api.gate.refuse(who, Resource::service, name, write)) return refused;
    }
    return {};
}

// Writing it would bring a dead instance back, without its checks.
bool is_of_absent_agent(const Api& api, const CatalogRegistration& registration) {
    const auto& service = registration.service;
    if (!service || api.catalog.find_node(registration.node.name)) return false;
    return std::ranges::any_of(api.picture.bulletins().hosts.absent, [&](const auto& host) {
        return agent::catalog::is_same_name(host.node, registration.node.name) &&
               (service->enable_tag_override ||
                std::ranges::any_of(host.services, [&](const auto& name) {
                    return agent::catalog::is_same_name(name, service->name);
                }));
    });
}

bool has_check_of_node(const CatalogRegistration& registration) {
    const auto& checks = registration.checks;
    return std::any_of(checks.begin(), checks.end(), [](const auto& check) {
        return check.definition.service_id.empty();
    });
}

// Returns the node's entry to write. Without an address, only its checks are written.
agent::NodeRecord entry_to_write(const Api& api, CatalogRegistration& from) {
    auto node = std::move(from.node);
    if (from.skip_node_update && api.catalog.find_node(node.name)) node.address.clear();
    return node;
}

std::optional<agent::InstanceRecord> instance_of(const Api& api, CatalogRegistration& from) {
    if (!from.service) return std::nullopt;
    agent::InstanceRecord instance;
    instance.service = std::move(*from.service);
    if (instance.service.id.empty()) instance.service.id = instance.service.name;
    instance.node = from.node.name;
    instance.node_address = from.node.address;
    instance.datacenter = api.options.datacenter;
    if (api.options.clock_ms) instance.registered_ms = api.options.clock_ms();
    instance.external = true;
    return instance;
}

// Only an operator's checks may reach the loopback of the hosts that run them.
void note_source(const Api& api, const Principal& who, std::vector<agent::Check>& checks) {
    using agent::rights::Access;
    const auto access = who.rules->find(agent::rights::Resource::operations, "");
    if (access == Access::write || !api.gate.is_enforcing()) return;
    for (auto& check : checks)
        if (runs_from_afar(check.definition)) check.definition.source = agent::Source::node_writer;
}

// Such a check examines the hosts that run it, and not the machine. Returns nothing if all is well.
std::string warn_of_loopback(const agent::NodeRecord* known, const CatalogRegistration& from) {
    const auto& node = from.node;
    const auto& address = known != nullptr && node.address.empty() ? known->address : node.address;
    const auto found =
        std::ranges::find_if(from.checks, agent::targets_loopback, &agent::Check::definition);
    const bool is_checked = asks_for_checks(node) || (known != nullptr && asks_for_checks(*known));
    if (found == from.checks.end() || !is_checked) return {};
    if (found->definition.source == agent::Source::node_writer)
        return "a check has a loopback address: if it is new or changed, it is not run until an "
               "operator registers it, or the hosts that run it set checks.external_loopback";
    if (agent::net::is_loopback_host(address)) return {};
    return "a check has a loopback address, so it tests the hosts that run it, and not this node";
}

// The checks of other services than the registered one come first. If their service is missing,
// nothing else is written.
coord::Task<agent::registry::Verdict> write_entry(agent::registry::Registrar& registrar,
                                                  agent::NodeRecord node,
                                                  std::optional<agent::InstanceRecord> instance,
                                                  std::vector<agent::Check> checks) {
    const auto rest = std::ranges::stable_partition(checks, [&](const auto& check) {
        const auto& id = check.definition.service_id;
        return id.empty() || (instance && id == instance->service.id);
    });
    std::vector<agent::Check> of_others(rest.begin(), rest.end());
    checks.erase(rest.begin(), rest.end());
    if (!of_others.empty()) {
        std::optional<agent::NodeRecord> named(std::in_place);
        named->name = node.name;
        auto refused = co_await registrar.register_external(named, std::nullopt, of_others);
        if (refused) co_return refused;
    }
    auto refused = co_await registrar.register_external(node, instance, checks);
    // An agent's node keeps its own entry, but its external services have got their checks.
    const bool is_of_agent = refused && refused->kind == agent::registry::Rejection::Kind::invalid;
    if (is_of_agent && !instance && !of_others.empty()) refused.reset();
    co_return refused;
}

// Only the body says what the request is about.
coord::Task<void>
tell_of_entry(Api& api, const Request& request, const std::string& node, const std::string& id) {
    auto deed = name_deed(request);
    deed.host = node;
    deed.instance = id;
    return tell_deed(api, request, std::move(deed));
}

}  // namespace

coord::Task<Response> get_datacenters(Api& api, const Request& request) {
    json::array names{json::string(api.options.datacenter)};
    if (const auto* const sites = api.catalog.sites())
        for (const auto& name : agent::consul::list_nearest(*sites)) names.emplace_back(text(name));
    co_return reply(request, names);
}

coord::Task<Response> get_nodes(Api& api, const Request& request) {
    return read_list(api, request, Listed::nodes);
}

coord::Task<Response> get_services(Api& api, const Request& request) {
    return read_list(api, request, Listed::service_names);
}

coord::Task<Response> get_catalog_service(Api& api, const Request& request) {
    return read_list(api, request, Listed::catalog_services);
}

coord::Task<Response> get_node(Api& api, const Request& request) {
    return read_node_list(api, request, OfNode::services_by_id);
}

coord::Task<Response> get_node_services(Api& api, const Request& request) {
    return read_node_list(api, request, OfNode::services_in_list);
}

coord::Task<Response> get_mesh_services(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    Query query{"mesh", [&api, &request] {
                    return Answer{api.catalog.index(), reply(request, json::array())};
                }};
    co_return co_await read(api, request, std::get<ReadOptions>(options), std::move(query));
}

coord::Task<Response> put_catalog_register(Api& api, const Request& request) {
    auto decoded = told(request, decode_catalog_registration(request.body));
    if (!decoded.value) co_return plain(400, std::move(decoded.error));
    agent::mend_addresses(decoded.value->node);
    if (decoded.value->service) agent::mend_addresses(*decoded.value->service);
    auto& registration = *decoded.value;
    if (auto wrong = wrong_with(registration); !wrong.empty())
        co_return plain(400, std::move(wrong));
    if (auto refusal = refuse_other_site(api, registration.datacenter))
        co_return std::move(*refusal);
    // Checks may name any service of the node.
    const auto needed = registration.checks.empty() ? SubjectKind::node : SubjectKind::host;
    if (auto refusal = co_await learn(api, needed, registration.node.name))
        co_return std::move(*refusal);
    if (const auto refused = refuse_registration(api, *request.principal, registration))
        co_return reject(*refused);
    const auto known = api.catalog.find_node(registration.node.name);
    if (known) registration.node.name = known->record.name;  // its case
    const auto name = registration.node.name;
    if (is_of_absent_agent(api, registration))
        co_return plain(
            500,
            "the agent of " + shown(name) +
                " is not connected, so the tags of its service cannot be changed; to register the "
                "node without an agent, run 'roster members forget' first");
    auto done = reply(request, json::value(true));
    note_source(api, *request.principal, registration.checks);
    if (auto why = warn_of_loopback(known ? &known->record : nullptr, registration); !why.empty())
        done.header.emplace_back("X-Roster-Warning", std::move(why));
    else if (registration.service && registration.service->warm_up.count() > 0)
        done.header.emplace_back("X-Roster-Warning",
                                 "WarmUp is ignored: only an agent's own instances warm up");
    if (has_check_of_node(registration)) {
        if (!known && registration.node.address.empty())
            co_return plain(400,
                            "Must provide address: there is no node \"" + shown(name) + "\" yet");
        if (known && !known->record.external)
            done.header.emplace_back(
                "X-Roster-Warning",
                "the node's check was ignored: the node's agent manages its checks");
    }
    join_warning(done, agent::catalog::warn_of_node_meta(registration.node.meta));
    if (registration.service)
        join_warning(done, agent::catalog::warn_of_service_meta(registration.service->meta));
    registration.node.datacenter = api.options.datacenter;
    auto instance = instance_of(api, registration);
    const auto node = entry_to_write(api, registration);
    auto& registrar = api.stores.registrar;
    Write write = [&registrar, node, instance, checks = registration.checks] {
        return write_entry(registrar, node, instance, checks);
    };
    auto response = co_await carry_out(api, std::move(write), std::move(done));
    const auto id = instance ? instance->service.id : std::string();
    if (response.status == 200) co_await tell_of_entry(api, request, name, id);
    co_return response;
}

coord::Task<Response> put_catalog_deregister(Api& api, const Request& request) {
    auto decoded = told(request, decode_catalog_deregistration(request.body));
    if (!decoded.value) co_return plain(400, std::move(decoded.error));
    auto& entry = *decoded.value;
    if (entry.node.empty()) co_return plain(400, "Must provide node");
    if (auto refusal = refuse_other_site(api, entry.datacenter)) co_return std::move(*refusal);
    if (const auto known = api.catalog.find_node(entry.node)) entry.node = known->record.name;
    const auto refused = api.gate.refuse(*request.principal,
                                         agent::rights::Resource::node,
                                         entry.node,
                                         agent::rights::Access::write);
    if (refused) co_return reject(*refused);
    Write write = [&registrar = api.stores.registrar, entry] {
        return registrar.deregister_external(entry.node, entry.service_id, entry.check_id);
    };
    auto response = co_await carry_out(api, std::move(write), reply(request, json::value(true)));
    if (response.status == 200) co_await tell_of_entry(api, request, entry.node, entry.service_id);
    co_return response;
}

}  // namespace http
