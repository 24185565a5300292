#include "http/roster/excerpt.hpp"

#include "agent/base/model/bridged_node.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/discovery/following/following.hpp"
#include "http/server/address_index.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/list_writer.hpp"
#include "http/server/workers.hpp"

#include <algorithm>
#include <utility>

namespace http {
namespace {

struct Excerpt {
    void add_service(std::string_view name) {
        for (const auto& service : agent::catalog::spellings(from.services(), name))
            services.push_back(service.view);
    }
    // Makes the views whole, and adds what only other sites have of the subject.
    void add_sites(const agent::following::Subject& subject) {
        if (subject.kind == agent::following::Subject::Kind::service) {
            services = from.whole_views(subject.name);
            return;
        }
        for (auto& service : services) {
            const auto whole = from.remote().find(service->name);
            if (whole != from.remote().end()) service = whole->second;
        }
    }
    void add_node(std::string_view name) {
        for (const auto& node : agent::catalog::spellings(from.nodes(), name))
            nodes.push_back(node);
    }
    // Looks at every instance: only operators ask for this.
    template <class Matches>
    void add_services_with(Matches matches) {
        for (const auto& [name, service] : from.services()) {
            const auto& instances = service.view->instances;
            if (std::any_of(instances.begin(), instances.end(), matches))
                services.push_back(service.view);
        }
    }
    void add_address(std::string_view address) {
        for (const auto& name : from.addresses().find_nodes(address)) add_node(name);
        for (const auto& name : from.addresses().find_services(address))
            services.push_back(from.services().at(name).view);
    }

    CatalogView& from;
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> services = {};
    std::vector<std::shared_ptr<const agent::catalog::NodeView>> nodes = {};
};

Excerpt cut_out(CatalogView& catalog, const agent::following::Subject& subject) {
    Excerpt excerpt{catalog};
    const auto& name = subject.name;
    using Kind = agent::following::Subject::Kind;
    switch (subject.kind) {
        case Kind::service: excerpt.add_service(name); break;
        case Kind::node:
            excerpt.add_node(name);
            // DNS also gives the copy of a node of Consul the name of its original.
            if (excerpt.nodes.empty()) excerpt.add_node(agent::bridged_name(name));
            break;
        case Kind::address: excerpt.add_address(name); break;
        case Kind::host:
            excerpt.add_node(name);
            excerpt.add_services_with([&](const auto& instance) {
                return agent::catalog::is_same_name(instance.record.node(), name);
            });
            break;
        case Kind::instance:
            excerpt.add_services_with([&](const auto& one) { return one.record.id() == name; });
            break;
    }
    return excerpt;
}

// The agents of the cluster can read the secrets of external checks in the tree anyway.
coord::Task<bool> gets_check_secrets(Api& api, Who who) {
    using agent::rights::Access;
    using agent::rights::Resource;
    if (!api.gate.is_enforcing() || (who->token.empty() && !who->caller.host.empty()))
        co_return true;
    if (who->token.empty()) who = co_await api.gate.complete(who);
    co_return who->rules->covers(Resource::node, "", Access::write);
}

void remove_check_secrets(agent::catalog::SavedCatalog& from) {
    using agent::catalog::NodeView;
    using agent::catalog::ServiceView;
    const auto remove = [](std::vector<agent::Check>& checks) {
        for (auto& check : checks) check.definition = agent::public_part(check.definition);
    };
    for (auto& node : from.nodes) {
        if (!node->record.external) continue;
        auto copy = *node;
        remove(copy.record.checks);
        node = std::make_shared<const NodeView>(std::move(copy));
    }
    const auto is_external = [](const auto& instance) { return instance.record.external(); };
    for (auto& service : from.services) {
        if (std::none_of(service->instances.begin(), service->instances.end(), is_external))
            continue;
        auto instances = service->instances.to_vector();
        for (auto& instance : instances) {
            if (!is_external(instance)) continue;
            auto record = instance.record.unpack();
            remove(record.checks);
            instance.record = agent::PackedRecord(record, instance.record.znode());
        }
        service = std::make_shared<const ServiceView>(
            ServiceView{service->name, service->index, std::move(instances)});
    }
}

}  // namespace

coord::Task<Response> get_excerpt(Api& api, const Request& request) {
    if (auto refusal = refuse_hosts(api, request)) co_return std::move(*refusal);
    const auto subject = agent::following::Subject::parse(request.query("of"));
    if (!subject) co_return plain(400, "Invalid value for of: it must be like service/web");
    const bool has_secrets = co_await gets_check_secrets(api, request.principal);
    if (api.catalog.directory() != nullptr)
        co_return plain(503, "This agent does not follow all services");
    if (!api.catalog.synced()) co_return plain(503, "This agent has not read the catalog yet");
    Response response;
    response.content_type = "application/octet-stream";
    auto excerpt = cut_out(api.catalog, *subject);
    const bool has_sites = request.has(agent::following::with_sites_parameter);
    if (has_sites && !find_closed_sites(api, request).empty())
        co_return plain(
            403, ApiError::permission_denied, "you are not allowed to read all other sites");
    if (has_sites) excerpt.add_sites(*subject);
    const auto sites = has_sites ? api.catalog.share_sites() : nullptr;
    constexpr std::size_t quick_instances_max = 500;
    std::size_t instances = 0;
    for (const auto& service : excerpt.services) instances += count_with_remote(*service);
    const Workers::Step write = [&] {
        auto collected = agent::catalog::collect(std::move(excerpt.services), excerpt.nodes);
        if (!collected.remote.empty()) collected.sites = sites;
        if (!has_secrets) remove_check_secrets(collected);
        if (request.find_header(agent::following::steering_header).empty())
            remove_steering(collected);
        response.body = encode(collected);
        return true;
    };
    if (instances > quick_instances_max)
        co_await api.workers.run_apart(write);
    else
        write();
    co_return response;
}

}  // namespace http
