#include "http/consul/query.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/consul/query_failover.hpp"
#include "coord/base/uuid.hpp"
#include "http/consul/lists.hpp"
#include "http/server/api.hpp"
#include "http/server/body_reader.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/consul_view.hpp"
#include "http/server/json.hpp"
#include "http/server/learn.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>

namespace http {
namespace body {

void read(const Value& in, agent::consul::PreparedQuery& out) {
    Members members(in);
    members.take_fields(out);
    if (const auto dns = members.find("DNS")) Members(*dns).take("TTL", out.ttl);
    if (out.id.empty()) members.take("ID", out.id);
    members.ignore({"ID", "CreateIndex", "ModifyIndex"});
}

}  // namespace body

namespace {

// Consul returns null for empty values. Go's clients would notice a difference when they compare
// what they wrote with what they read.
void make_empty_null(json::value& value) {
    const auto* list = value.if_array();
    auto* object = value.if_object();
    if ((list != nullptr && list->empty()) || (object != nullptr && object->empty()))
        value = nullptr;
    if (object == nullptr || value.is_null()) return;
    for (auto& member : *object) make_empty_null(member.value());
}

json::object encode_query(const agent::consul::PreparedQuery& query) {
    auto out = fields_json(query, &agent::Keys::consul, agent::Defaults::written);
    out["Service"].as_object()["Connect"] = false;
    for (auto& member : out) make_empty_null(member.value());
    out["ID"] = text(query.id);
    out["Token"] = "";
    out["DNS"] = {{"TTL", text(query.ttl)}};
    out["CreateIndex"] = static_cast<std::uint64_t>(query.create_index);
    out["ModifyIndex"] = static_cast<std::uint64_t>(query.modify_index);
    return out;
}

// Queries without a name are listed only for callers who can read the ACLs.
bool hides_query(const Principal& who, const agent::consul::PreparedQuery& query) {
    if (query.name.empty() && query.pattern.type.empty())
        return who.is_hidden(agent::rights::Resource::acl, "");
    return who.is_hidden(agent::rights::Resource::query, query.name);
}

Response not_found() { return plain(404, "Query not found"); }

// Go's client adds its `dc` to every request, so a query fails over also with that of this site.
// As in Consul, it passes a site in which the caller may not read the service.
agent::consul::QuerySite find_query_site(const Api& api,
                                         const Request& request,
                                         const Principal& who,
                                         const agent::consul::ServiceQuery& query) {
    const auto* const sites = api.catalog.sites();
    if (!request.site.empty() || sites == nullptr) return {request.site};
    const auto whole = api.catalog.find_whole(query.service);
    if (!whole || who.abroad.empty()) return choose_query_site(query, whole.get(), *sites);
    const auto is_hidden_in = [&](std::string_view site) {
        return who.in(site).is_hidden(agent::rights::Resource::service, whole->name);
    };
    auto seen = *whole;
    if (is_hidden_in({})) seen.instances = {};
    if (whole->abroad) {
        auto abroad = *whole->abroad;
        std::erase_if(abroad.parts, [&](const auto& part) { return is_hidden_in(part.site); });
        seen.abroad = std::make_shared<const agent::catalog::Abroad>(std::move(abroad));
    }
    return choose_query_site(query, &seen, *sites);
}

// Empty for a client on this host. A proxy may tell for whom it asks.
std::string find_client_address(const Request& request) {
    const auto forwarded = request.find_header("X-Forwarded-For");
    std::string first(forwarded.substr(0, forwarded.find_first_of(", ")));
    return agent::net::is_ip_address(first) ? first : request.principal->caller.address;
}

// It only needs the right to read the service.
coord::Task<Answer> execute(Api& api, const Request& request, std::string name) {
    const auto index = api.consul.index();
    const auto query = agent::consul::resolve(api.consul.queries(), name);
    if (!query) co_return Answer{index, not_found()};
    Execution execution;
    const auto number = request.query("limit");
    const auto* end = number.data() + number.size();
    std::int64_t limit = 0;
    if (!number.empty() && std::from_chars(number.data(), end, limit).ptr != end)
        co_return Answer{index,
                         plain(500, "Bad limit: \"" + std::string(number) + "\" is not a number")};
    if (limit > 0) execution.limit = static_cast<std::size_t>(limit);
    const auto who = api.gate.with_sites(request.principal, api.catalog.sites());
    const auto [site, failovers] = find_query_site(api, request, *who, query->service);
    execution.site = site;
    execution.service = query->service.service;
    execution.asks_for = [asked = query->service,
                          question = question_of(query->service)](const auto& one) {
        return is_in(judge(one, question)) && matches(asked, one);
    };
    execution.minds_split = question_of(query->service).minds_split;
    execution.opening =
        R"({"Service":)" + json::serialize(text(execution.service)) + R"(,"Nodes":[)";
    execution.closing = R"(],"DNS":{"TTL":)" + json::serialize(text(query->ttl)) +
                        R"(},"Datacenter":)" +
                        json::serialize(text(site.empty() ? api.options.datacenter : site)) +
                        R"(,"Failovers":)" + std::to_string(failovers) + "}";
    execution.definition = json::serialize(encode_query(*query)) + execution.closing;
    Selection wanted;
    wanted.principal = who;
    auto& near = wanted.read.near;
    near = request.query("near").empty() ? query->service.near : request.query("near");
    if (near == "_ip") execution.near_address = find_client_address(request);
    if (near == "_agent" || (near == "_ip" && execution.near_address.empty()))
        near = api.options.node;
    auto answer = co_await fetch_execution(api, request, std::move(wanted), std::move(execution));
    answer.index = api.consul.index();
    co_return answer;
}

// Queries without a name need the right to all queries.
agent::registry::Verdict refuse_query(Api& api,
                                      const Request& request,
                                      std::string_view name,
                                      agent::rights::Access access) {
    return api.gate.refuse(*request.principal, agent::rights::Resource::query, name, access);
}

// Refuses to replace or remove a query if the caller has no right to its name.
agent::registry::Verdict
refuse_query_change(Api& api, const Request& request, const std::string& id) {
    const auto known = api.consul.queries().find(id);
    if (known == api.consul.queries().end()) return {};
    return refuse_query(api, request, known->second->name, agent::rights::Access::write);
}

std::string service_of_query(const Api& api, const std::string& name) {
    if (api.stores.following == nullptr) return {};
    const auto resolved = agent::consul::resolve(api.consul.queries(), name);
    return resolved ? resolved->service.service : std::string();
}

enum class QueryVerb { show, execute, explain };

// Removes it from the end of the path.
QueryVerb take_verb(std::string& path) {
    for (const auto& [end, verb] :
         {std::pair<std::string_view, QueryVerb>{"/execute", QueryVerb::execute},
          {"/explain", QueryVerb::explain}}) {
        if (!path.ends_with(end)) continue;
        path.resize(path.size() - end.size());
        return verb;
    }
    return QueryVerb::show;
}

Response answer_query(Api& api, const Request& request, QueryVerb verb, const std::string& name) {
    const auto& queries = api.consul.queries();
    std::optional<agent::consul::PreparedQuery> query;
    if (verb != QueryVerb::show)
        query = agent::consul::resolve(queries, name);
    else if (const auto found = queries.find(name); found != queries.end())
        query = *found->second;
    if (!query) return not_found();
    // Every caller who knows its id can use a query without a name.
    if (!query->name.empty() || !query->pattern.type.empty()) {
        const auto refused = refuse_query(api, request, query->name, agent::rights::Access::read);
        if (refused) return reject(*refused);
    }
    if (verb == QueryVerb::show) return reply(request, json::array{encode_query(*query)});
    return reply(request, json::object{{"Query", encode_query(*query)}});
}

// Refuses a bad definition, and stores a good one: a new one if it has no id yet.
coord::Task<Response> store(Api& api, const Request& request, std::string id) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    agent::consul::PreparedQuery blank;
    blank.id = id;
    auto decoded =
        told(request, body::decode(request.body.empty() ? "{}" : request.body, std::move(blank)));
    if (!decoded.value) co_return plain(400, decoded.error);
    // An import keeps the id that the query had in Consul.
    const bool is_import = id.empty() && request.has("import");
    if (id.empty() && !is_import && !decoded.value->id.empty())
        co_return plain(500, "ID must be empty when creating a new prepared query");
    if (is_import && !coord::is_uuid(decoded.value->id))
        co_return plain(400, "Invalid ID: it must be a UUID");
    auto refused = refuse_query(api, request, decoded.value->name, agent::rights::Access::write);
    // An id hides a query that has it as its name.
    if (!refused && is_import)
        refused = refuse_query(api, request, decoded.value->id, agent::rights::Access::write);
    if (!refused) refused = refuse_query_change(api, request, id);
    if (refused) co_return reject(*refused);
    std::function<coord::Task<Response>()> work = [&consul = api.stores.consul,
                                                   request,
                                                   is_new = id.empty(),
                                                   query =
                                                       *decoded.value]() -> coord::Task<Response> {
        const auto stored = co_await consul.put_query(query, is_new);
        if (!stored) co_return plain(500, "rpc error: " + stored.error().message());
        if (!stored->fault.empty()) co_return plain(500, stored->fault);
        co_return is_new ? reply(request, json::object{{"ID", stored->id}}) : Response{};
    };
    co_return co_await on_agent(api, std::move(work));
}

}  // namespace

coord::Task<Response> put_query_create(Api& api, const Request& request) {
    return store(api, request, "");
}

coord::Task<Response> put_query(Api& api, const Request& request) {
    return store(api, request, request.parameter);
}

coord::Task<Response> delete_query(Api& api, const Request& request) {
    if (const auto refused = refuse_query_change(api, request, request.parameter))
        co_return reject(*refused);
    std::function<coord::Task<Response>()> work =
        [&consul = api.stores.consul, id = request.parameter]() -> coord::Task<Response> {
        const auto removed = co_await consul.remove_query(id);
        if (!removed) co_return plain(500, "rpc error: " + removed.error().message());
        if (!removed->fault.empty()) co_return plain(500, removed->fault);
        co_return Response{};
    };
    co_return co_await on_agent(api, std::move(work));
}

coord::Task<Response> get_queries(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    Query query{std::string(queries_key), [&view = api.consul, &request]() -> Answer {
                    json::array out;
                    for (const auto& [id, each] : view.queries())
                        if (!hides_query(*request.principal, *each))
                            out.emplace_back(encode_query(*each));
                    return {view.index(), reply(request, out)};
                }};
    co_return co_await read(api, request, std::get<ReadOptions>(options), std::move(query));
}

coord::Task<Response> get_query(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    auto name = request.parameter;
    const auto verb = take_verb(name);
    if (verb == QueryVerb::show && name.size() != 36)
        co_return plain(500,
                        "failed prepared query lookup: index error: UUID must be 36 characters");
    if (verb == QueryVerb::execute) {
        if (auto refusal = co_await learn(api, SubjectKind::service, service_of_query(api, name)))
            co_return std::move(*refusal);
    }
    Query query{std::string(queries_key), [&]() -> Answer {
                    return {api.consul.index(), answer_query(api, request, verb, name)};
                }};
    if (verb == QueryVerb::execute) query.fetch = [&] { return execute(api, request, name); };
    auto wanted = std::get<ReadOptions>(options);
    if (verb != QueryVerb::show) wanted.index = 0;  // As in Consul, these do not block.
    co_return co_await read(api, request, std::move(wanted), std::move(query));
}

}  // namespace http
