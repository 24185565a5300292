#include "http/consul/health.hpp"

#include "http/consul/selection.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

// Appends the checks that match the selection and, unless it is empty, the status.
void add_checks(json::array& out,
                json::array checks,
                const Filter& filter,
                std::string_view status) {
    for (auto& check : checks) {
        const auto& object = check.as_object();
        if (!status.empty() &&
            object.at("Status").as_string() != json::string_view(status.data(), status.size()))
            continue;
        if (filter.matches(object)) out.emplace_back(std::move(check));
    }
}

// Shows whether DNS answers with an instance, and why.
json::object encode_choice(const agent::catalog::Choice& choice) {
    return {{"Answered", agent::catalog::is_in(choice.rule)},
            {"Rule", agent::catalog::format(choice.rule)},
            {"Why", text(agent::catalog::explain(choice))},
            {"SinceMs", choice.instance->since_ms},
            {"UntilMs", agent::catalog::end_of(choice)}};
}

json::array explained_entries(const Api& api, const Request& request, const Selection& wanted) {
    json::array out;
    const auto view = api.catalog.find_service(request.parameter);
    if (!view) return out;
    const auto choices = agent::catalog::select(*view, api.options.dns_question);
    for (const auto* instance : wanted.of(*view)) {
        auto object = encode_service_entry(*instance);
        if (!wanted.filter.matches(object)) continue;
        object["Selection"] = encode_choice(choices.at(view->instances.place_of(*instance)));
        out.emplace_back(std::move(object));
    }
    return out;
}

// Whether this is the service of the core's servers, which exists for Consul's clients.
bool is_core(const agent::catalog::ServiceView& view) {
    return view.name == agent::servers_service &&
           std::all_of(view.instances.begin(), view.instances.end(), [](const auto& instance) {
               return instance.record.id() == agent::servers_service;
           });
}

json::object sum_up(const Api& api, const CatalogView::Service& service) {
    const auto& view = *service.view;
    const auto passing =
        std::count_if(view.instances.begin(), view.instances.end(), [](const auto& instance) {
            return instance.health == agent::Health::passing && !instance.maintenance &&
                   !instance.draining;
        });
    json::array tags;
    for (const auto& tag : service.tags) tags.emplace_back(text(tag));
    json::array held;
    const bool has_held =
        std::any_of(view.instances.begin(), view.instances.end(), [](const auto& one) {
            return one.hold != agent::catalog::Hold::none;
        });
    if (has_held) {
        for (const auto& choice : agent::catalog::select(view, api.options.dns_question)) {
            if (choice.rule != agent::catalog::Rule::held) continue;
            auto entry = encode_service_entry(*choice.instance);
            entry["Selection"] = encode_choice(choice);
            held.emplace_back(std::move(entry));
        }
    }
    return {{"Name", text(view.name)},
            {"Tags", std::move(tags)},
            {"Instances", view.instances.size()},
            {"Passing", passing},
            {"Held", std::move(held)}};
}

json::array service_checks(const Api& api, const std::string& name, const Selection& wanted) {
    json::array out;
    const auto view = api.catalog.find_service(name);
    if (!view) return out;
    for (const auto* instance : wanted.of(*view)) {
        add_checks(out, encode_instance_checks(*instance), wanted.filter, {});
    }
    return out;
}

json::array node_checks(const Api& api, const std::string& name, const Selection& wanted) {
    json::array out;
    if (const auto node = api.catalog.find_node(name)) {
        add_checks(out, encode_node_checks(*node), wanted.filter, {});
    }
    for (const auto& [service, entry] : api.catalog.services()) {
        if (wanted.hides(agent::rights::Resource::service, service)) continue;
        for (const auto& instance : entry.view->instances) {
            if (!agent::catalog::is_same_name(instance.record.node(), name)) continue;
            add_checks(out, encode_instance_checks(instance), wanted.filter, {});
        }
    }
    return out;
}

// "any" matches every status.
json::array checks_in_state(const Api& api, std::string_view state, const Selection& wanted) {
    json::array out;
    const auto status = state == "any" ? std::string_view() : state;
    for (const auto& [name, node] : api.catalog.nodes()) {
        if (!wanted.has_node_meta(node.get()) || wanted.hides(agent::rights::Resource::node, name))
            continue;
        add_checks(out, encode_node_checks(*node), wanted.filter, status);
    }
    for (const auto& [name, service] : api.catalog.services()) {
        if (wanted.hides(agent::rights::Resource::service, name)) continue;
        for (const auto* instance : wanted.of(*service.view)) {
            add_checks(out, encode_instance_checks(*instance), wanted.filter, status);
        }
    }
    return out;
}

void add_virtual_name(const Api& api, const Request& request, Response& response) {
    const auto& service = request.parameter;
    const auto address = api.options.find_virtual(service);
    if (!address || request.principal->is_hidden(agent::rights::Resource::service, service)) return;
    response.header.emplace_back("X-Roster-Virtual-Name",
                                 agent::fold_case(service) + ".virtual." + api.options.domain);
    response.header.emplace_back("X-Roster-Virtual-Address", agent::net::format_ipv4(*address));
}

}  // namespace

coord::Task<Response> get_health_service(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service name");
    auto selection = parse_selection(api, request, Filtered::service_entry);
    if (auto* refusal = std::get_if<Response>(&selection)) co_return std::move(*refusal);
    const auto& wanted = std::get<Selection>(selection);
    Query query{
        service_key(request.parameter), [&api, &request, &wanted] {
            if (!request.has("explain"))
                return list_instances(api, request, wanted, ListForm::health);
            auto response = reply(request, explained_entries(api, request, wanted));
            add_virtual_name(api, request, response);
            return Answer{api.catalog.service_index(request.parameter), std::move(response)};
        }};
    co_return co_await read(api, request, wanted, std::move(query));
}

coord::Task<Response> get_service_sums(Api& api, const Request& request) {
    if (!api.catalog.synced())
        co_return plain(500, "No cluster leader: this agent has not read the catalog yet");
    json::array out;
    for (const auto& [name, service] : api.catalog.services()) {
        const bool is_hidden = request.principal->is_hidden(agent::rights::Resource::service, name);
        if (is_hidden || service.view->instances.empty() || is_core(*service.view)) continue;
        out.emplace_back(sum_up(api, service));
    }
    auto response = reply(request, out);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> get_health_checks(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service name");
    auto selection = parse_selection(api, request, Filtered::check);
    if (auto* refusal = std::get_if<Response>(&selection)) co_return std::move(*refusal);
    const auto& wanted = std::get<Selection>(selection);
    Query query{service_key(request.parameter), [&api, &request, &wanted] {
                    const auto& name = request.parameter;
                    return Answer{api.catalog.service_index(name),
                                  reply(request, service_checks(api, name, wanted))};
                }};
    co_return co_await read(api, request, wanted, std::move(query));
}

coord::Task<Response> get_health_node(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing node name");
    auto selection = parse_selection(api, request, Filtered::check);
    if (auto* refusal = std::get_if<Response>(&selection)) co_return std::move(*refusal);
    const auto& wanted = std::get<Selection>(selection);
    Query query{node_key(request.parameter), [&api, &request, &wanted] {
                    return Answer{api.catalog.index(),
                                  reply(request, node_checks(api, request.parameter, wanted))};
                }};
    co_return co_await read(api, request, wanted, std::move(query));
}

coord::Task<Response> get_health_state(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing check state");
    if (request.parameter != "any" && !agent::parse_health(request.parameter)) {
        co_return plain(400, "Invalid check state: '" + request.parameter + "'");
    }
    auto selection = parse_selection(api, request, Filtered::check);
    if (auto* refusal = std::get_if<Response>(&selection)) co_return std::move(*refusal);
    const auto& wanted = std::get<Selection>(selection);
    Query query{std::string(all_key), [&api, &request, &wanted] {
                    return Answer{api.catalog.index(),
                                  reply(request, checks_in_state(api, request.parameter, wanted))};
                }};
    co_return co_await read(api, request, wanted, std::move(query));
}

}  // namespace http
