// Tested by: tests/system/login_test.py
#include "http/consul/acl_login.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/cluster/rights/built_in.hpp"
#include "coord/base/log.hpp"
#include "coord/base/uuid.hpp"
#include "http/consul/acl_items.hpp"
#include "http/consul/acl_request.hpp"
#include "http/consul/binding_rule.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace http {
namespace {

using agent::rights::AclKind;
using agent::rights::AclTable;
using agent::rights::AuthMethods;
using agent::rights::method_key_field;
using agent::rights::text_in;

// Nomad sets no MaxTokenTTL, and never logs in again while a workload runs.
constexpr std::chrono::hours login_life_default{365 * 24};
constexpr std::size_t login_meta_bytes_max = 1024;
constexpr std::size_t method_name_bytes_max = 128;
// Release 0.5.0 needs lists in the stored Config, and Terraform compares what it has written.
constexpr const char* written_config_field = "WrittenConfig";

// A method or a rule. Ids are in lower case, and that of a method is its name.
struct LoginNoun {
    AclKind kind;
    std::string_view word;
    AclTable::Items AuthMethods::*items;
};
constexpr LoginNoun method_noun{AclKind::method, "auth method", &AuthMethods::methods};
constexpr LoginNoun rule_noun{AclKind::rule, "binding rule", &AuthMethods::rules};

// The saved tokens admit callers before that.
Response refuse_unread_methods() {
    return plain(500, ApiError::no_leader, "this agent has not read the auth methods yet");
}

// Returns a copy, because the store may change while a request waits.
std::optional<json::object>
find_stored(const AclRequest& in, const LoginNoun& noun, std::string_view id) {
    const auto& items = in.store.auth_methods().*noun.items;
    const auto found = items.find(agent::fold_case(id));
    if (found == items.end()) return std::nullopt;
    return found->second;
}

coord::Parsed<acl::JwtConfig> config_of_method(const json::object& method) {
    const auto* config = method.if_contains("Config");
    if (config == nullptr || text_in(method, "Type") != "jwt")
        return {{}, "the auth method cannot be read"};
    return acl::read_jwt_config(*config);
}

json::object as_written(json::object item) {
    if (item.contains(written_config_field))
        item.insert_or_assign("Config", json::value(item.at(written_config_field)));
    item.erase(written_config_field);
    item.erase(method_key_field);
    return item;
}

coord::Task<Response>
store_for_login(AclRequest to, LoginNoun noun, std::string id, json::object item) {
    to.note.deed.key = id;
    id = agent::fold_case(id);
    const auto written = co_await to.store.put(noun.kind, id, std::move(item), to.note.make());
    if (!written) co_return acl_not_written(written.error());
    const auto stored = find_stored(to, noun, id);
    co_return stored ? reply(to.asked, as_written(*stored)) : acl_not_visible();
}

coord::Task<Response> read_for_login(AclRequest from, LoginNoun noun) {
    if (!from.table()->is_current) co_return refuse_unread_methods();
    const auto item = find_stored(from, noun, from.asked.parameter);
    co_return item ? reply(from.asked, as_written(*item)) : missing_acl_item(noun.word);
}

coord::Task<Response> list_for_login(AclRequest from, LoginNoun noun) {
    if (!from.table()->is_current) co_return refuse_unread_methods();
    const auto method = noun.kind == AclKind::rule ? from.asked.query("authmethod") : "";
    json::array out;
    for (const auto& [id, item] : from.store.auth_methods().*noun.items) {
        if (!method.empty() && !equal_ignoring_case(method, text_in(item, "AuthMethod"))) continue;
        out.emplace_back(as_written(item)).get_object().erase("Config");
    }
    co_return reply(from.asked, out);
}

coord::Task<Response> remove_for_login(AclRequest to, LoginNoun noun) {
    if (!to.table()->is_current) co_return refuse_unread_methods();
    const auto id = agent::fold_case(to.asked.parameter);
    if (!find_stored(to, noun, id)) co_return nothing_to_delete(noun.word);
    const auto removed = co_await to.store.remove(noun.kind, id, to.note.make());
    co_return removed ? reply(to.asked, json::value(true)) : acl_not_written(removed.error());
}

std::string refuse_auth_method(const AclMethodBody& body) {
    if (body.name.empty()) return "no Name is set";
    if (!acl::is_plain_name(body.name, method_name_bytes_max))
        return "invalid Name. Only alphanumeric characters, '-' and '_' are allowed";
    if (body.type != "jwt")
        return "Roster does not offer the Type \"" + shown(body.type) + R"(", only "jwt")";
    if (body.ttl.count() != 0 && body.ttl < acl::token_ttl_min)
        return "MaxTokenTTL cannot be less than 1m0s";
    if (!body.locality.empty() && body.locality != "local" && body.locality != "global")
        return "TokenLocality should be one of 'local' or 'global'";
    const auto config = acl::read_jwt_config(acl::with_lists(body.config));
    return config.value ? acl::refuse_keys(config.value->keys) : config.error;
}

// As in Consul, both routes create or replace.
coord::Task<Response> write_method(AclRequest to, AclMethodBody body) {
    if (!to.table()->is_current) co_return refuse_unread_methods();
    const auto& in_path = to.asked.parameter;
    if (body.name.empty()) body.name = in_path;
    if (!in_path.empty() && !equal_ignoring_case(in_path, body.name))
        co_return plain(400, "Auth method Name in URL and payload do not match");
    const auto before = find_stored(to, method_noun, body.name).value_or(json::object());
    if (body.type.empty()) body.type = text_in(before, "Type");
    if (const auto wrong = refuse_auth_method(body); !wrong.empty())
        co_return plain(400, "Invalid Auth Method: " + wrong);
    json::object item{{"Name", body.name}, {"Type", body.type}};
    if (!body.display_name.empty()) item["DisplayName"] = body.display_name;
    if (!body.description.empty()) item["Description"] = body.description;
    if (body.ttl.count() != 0) item["MaxTokenTTL"] = agent::net::format_duration(body.ttl);
    if (!body.locality.empty()) item["TokenLocality"] = body.locality;
    item["Config"] = acl::with_lists(body.config);
    if (item["Config"] != body.config) item[written_config_field] = body.config;
    const auto of_proxy = agent::net::name_unused_proxy(config_of_method(item).value->keys.url);
    item[method_key_field] = coord::random_uuid();  // The store keeps the one that it finds.
    auto response = co_await store_for_login(to, method_noun, body.name, std::move(item));
    if (response.status == 200 && !of_proxy.empty())
        response.header.emplace_back("X-Roster-Warning",
                                     of_proxy + ", so the servers must reach JWKSURL directly");
    // Consul's commands before 1.8 do not know the field, and do not show the header.
    if (response.status == 200 && before.contains("MaxTokenTTL") && body.ttl.count() == 0) {
        coord::logger("agent.acl")
            .warn("auth method has lost its MaxTokenTTL, new tokens last a year name={}",
                  body.name);
        response.header.emplace_back("X-Roster-Warning",
                                     "MaxTokenTTL is removed, so new tokens last a year");
    }
    co_return response;
}

coord::Task<Response> write_rule(AclRequest to, AclRuleBody body) {
    if (!to.table()->is_current) co_return refuse_unread_methods();
    auto id = to.asked.parameter;
    const auto refuse = [](const std::string& why) {
        return plain(400, "Invalid Binding Rule: " + why);
    };
    if (!id.empty()) {
        const auto before = find_stored(to, rule_noun, id);
        if (!before) co_return missing_acl_item(rule_noun.word);
        if (body.method.empty()) body.method = text_in(*before, "AuthMethod");
        if (!equal_ignoring_case(body.method, text_in(*before, "AuthMethod")))
            co_return refuse("its AuthMethod cannot be changed");
    } else if (to.asked.has("import")) {  // It keeps the id that it had in Consul.
        if (!coord::is_uuid(body.id) || find_stored(to, rule_noun, body.id))
            co_return refuse("its ID must be a UUID that is not in use");
        id = body.id;
    }
    if (!body.id.empty() && body.id != id) co_return refuse("the ID in URL and payload differ");
    if (id.empty()) id = coord::random_uuid();
    const auto method = find_stored(to, method_noun, body.method);
    if (!method)
        co_return refuse("cannot find auth method with name \"" + shown(body.method) + "\"");
    json::object item{{"ID", id},
                      {"Description", body.description},
                      {"AuthMethod", text_in(*method, "Name")},
                      {"Selector", body.selector},
                      {"BindType", body.type},
                      {"BindName", body.name},
                      {method_key_field, text_in(*method, method_key_field)}};
    if (!body.variable.empty()) item["BindVars"].emplace_object()["name"] = body.variable;
    const auto config = config_of_method(*method);
    const auto wrong = config.value ? acl::refuse_rule(item, *config.value) : config.error;
    if (!wrong.empty()) co_return refuse(wrong);
    // An import writes all rules of a method or none, so it asks first.
    if (to.asked.query("import") == "check") co_return reply(to.asked, json::value(true));
    co_return co_await store_for_login(to, rule_noun, id, std::move(item));
}

Response refuse_login(std::string_view why) { return plain(403, ApiError::permission_denied, why); }

// Returns the fields of the token that say what it may do, and for how long.
coord::Parsed<json::object> bind_claims(const AclRequest& to,
                                        const json::object& method,
                                        const acl::JwtConfig& config,
                                        const json::value& claims) {
    auto identity = acl::read_identity(config, claims, to.now_ms);
    if (!identity.value) return identity;
    const auto table = to.table();
    AclTokenBody token;
    for (const auto& [id, rule] : to.store.auth_methods().rules) {
        std::string wrong;
        if (rule.contains(agent::rights::unreadable_field)) wrong = "it cannot be read";
        if (text_in(rule, method_key_field) == text_in(method, method_key_field))
            wrong = acl::apply_rule(*table, rule, config, *identity.value, token);
        if (!wrong.empty()) return {{}, ("binding rule " + id + ": ").append(wrong)};
    }
    std::string missing;
    for (auto* links : {&token.roles, &token.policies}) {
        const auto lacking = std::ranges::find(*links, "", &AclLink::id);
        if (lacking != links->end()) missing = ": \"" + lacking->name + "\" does not";
        std::erase_if(*links, [](const AclLink& link) { return link.id.empty(); });
    }
    if (token.services.empty() && token.nodes.empty() && token.roles.empty() &&
        token.policies.empty() && token.templated.empty())
        return {{},
                "no binding rule gives this JWT an identity, or a role or policy that exists" +
                    missing};
    token.ttl =
        agent::net::parse_duration(text_in(method, "MaxTokenTTL")).value_or(login_life_default);
    json::object item;
    if (!method.contains("MaxTokenTTL")) item[agent::rights::default_life_field] = true;
    auto wrong = acl::set_expiration(token, to.now_ms, item);
    if (wrong.empty()) wrong = acl::add_grants(*table, token, item);
    if (wrong.empty()) wrong = acl::link_all(*table, acl::roles, token.roles, item["Roles"]);
    if (!wrong.empty()) return {{}, std::move(wrong)};
    return {std::move(item), {}};
}

coord::Task<Response> store_login(AclRequest to, json::object method, json::object item) {
    if (auto full = to.store.refuse_login(item); !full.empty())
        co_return plain(429, std::move(full));
    const auto accessor = coord::random_uuid();
    const auto secret = coord::random_uuid();
    item["AccessorID"] = accessor;
    item["SecretHash"] = agent::rights::hash_secret(secret);
    item["Local"] = text_in(method, "TokenLocality") != "global";
    item["AuthMethod"] = text_in(method, "Name");
    item[method_key_field] = text_in(method, method_key_field);
    item["CreateTime"] = acl::format_time(to.now_ms);
    item["Hash"] = agent::rights::hash_secret(accessor);
    const auto written = co_await to.store.add_login(accessor, std::move(item));
    if (!written) co_return acl_not_written(written.error());
    const auto table = to.table();
    const auto* stored = acl::find_item(*table, acl::tokens, accessor);
    if (stored == nullptr) co_return refuse_login("the auth method has been deleted");
    auto out = *stored;
    out["SecretID"] = secret;
    co_return reply(to.asked, acl::shown(*table, acl::tokens, std::move(out)));
}

coord::Task<Response> log_in(AclRequest to, AclLoginBody body) {
    using agent::rights::JwtSignature;
    const auto meta = body.meta.empty() ? "" : ": " + json::serialize(json::value_from(body.meta));
    if (body.method.empty()) co_return plain(400, "Missing AuthMethod");
    if (meta.size() > login_meta_bytes_max) co_return plain(400, "Meta exceeds 1 KiB");
    if (!to.table()->is_current) co_return refuse_unread_methods();
    const auto method = find_stored(to, method_noun, body.method);
    if (!method) co_return refuse_login("auth method \"" + shown(body.method) + "\" not found");
    const auto config = config_of_method(*method);
    if (!config.value) co_return refuse_login(config.error);
    const auto jwt = agent::rights::parse_jwt(body.jwt);
    if (!jwt.value) co_return refuse_login(jwt.error);
    if (std::ranges::count(config.value->algorithms, jwt.value->algorithm) == 0)
        co_return refuse_login("the algorithm \"" + shown(jwt.value->algorithm) +
                               "\" is not among the method's JWTSupportedAlgs");
    const auto id = agent::fold_case(body.method);
    const auto signature = co_await to.store.keys().check(id, config.value->keys, *jwt.value);
    if (signature == JwtSignature::unknown)
        co_return plain(503, "The keys of the auth method cannot be fetched: see the servers' log");
    if (signature == JwtSignature::invalid)
        co_return refuse_login("no key of the auth method has signed the JWT");
    auto item = bind_claims(to, *method, *config.value, jwt.value->claims);
    if (!item.value) co_return refuse_login(item.error);
    (*item.value)["Description"] = "token created via login" + meta;
    (*item.value)[agent::rights::jwt_hash_field] =
        agent::rights::hash_secret(jwt.value->signed_text);
    co_return co_await store_login(to, *method, std::move(*item.value));
}

coord::Task<Response> log_out(AclRequest to) {
    const auto table = to.table();
    const auto* token = table->find(token_in(to.asked), to.now_ms);
    if (token == nullptr)
        co_return plain(403, ApiError::unknown_token, "this request has no token");
    if (!table->tokens.at(token->accessor).contains("AuthMethod"))
        co_return refuse_login("token wasn't created via login");
    const auto removed = co_await to.store.remove(AclKind::login, token->accessor);
    const bool is_gone = removed || removed.error() == coord::Errc::no_node;
    co_return is_gone ? reply(to.asked, json::value(true)) : acl_not_written(removed.error());
}

AclWork for_noun(coord::Task<Response> (*work)(AclRequest, LoginNoun), const LoginNoun& noun) {
    return [work, noun](AclRequest request) { return work(std::move(request), noun); };
}

}  // namespace

coord::Task<Response> get_acl_methods(AdminApi& api, const Request& request) {
    return read_store(api, request, for_noun(list_for_login, method_noun));
}

coord::Task<Response> get_acl_method(AdminApi& api, const Request& request) {
    return read_store(api, request, for_noun(read_for_login, method_noun));
}

coord::Task<Response> put_acl_method(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_method, write_method);
}

coord::Task<Response> delete_acl_method(AdminApi& api, const Request& request) {
    return on_store(api, request, for_noun(remove_for_login, method_noun));
}

coord::Task<Response> get_acl_rules(AdminApi& api, const Request& request) {
    return read_store(api, request, for_noun(list_for_login, rule_noun));
}

coord::Task<Response> get_acl_rule(AdminApi& api, const Request& request) {
    return read_store(api, request, for_noun(read_for_login, rule_noun));
}

coord::Task<Response> put_acl_rule(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_rule, write_rule);
}

coord::Task<Response> delete_acl_rule(AdminApi& api, const Request& request) {
    return on_store(api, request, for_noun(remove_for_login, rule_noun));
}

coord::Task<Response> put_acl_login(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_login, log_in);
}

coord::Task<Response> put_acl_logout(AdminApi& api, const Request& request) {
    return on_store(api, request, log_out);
}

coord::Task<void> catch_up_with_tokens(AdminApi& api) {
    std::function<coord::Task<bool>()> work = [&store = api.parts.acl] { return store.catch_up(); };
    co_await api.agent.run<bool>(std::move(work), agent_patience);
}

}  // namespace http
