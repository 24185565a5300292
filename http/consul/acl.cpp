#include "http/consul/acl.hpp"

#include "agent/cluster/rights/acl_store.hpp"
#include "agent/cluster/rights/policy.hpp"
#include "coord/base/uuid.hpp"
#include "http/consul/acl_bodies.hpp"
#include "http/consul/acl_items.hpp"
#include "http/consul/deed.hpp"
#include "http/server/api.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>
#include <variant>

namespace http {
namespace {

using agent::rights::AclKind;
using agent::rights::AclTable;

using AclItem = std::variant<json::object, Response>;  // or the refusal

// ---- on the agent thread

struct AclRequest {
    agent::rights::AclStore& store;
    std::int64_t now_ms;
    Request asked;  // without on_hangup
    PreparedNote note;

    [[nodiscard]] std::shared_ptr<const AclTable> table() const { return store.table(); }
};

Response missing_item(const acl::Noun& noun) {
    return plain(404, "Requested " + std::string(noun.word) + " does not exist: ACL not found");
}

Response not_written(const coord::Error& error) {
    if (error == coord::Errc::no_auth)
        return plain(403,
                     ApiError::permission_denied,
                     "only agents that run a server of the core can change "
                     "tokens, policies and roles. 'roster servers' lists them");
    return plain(500, "the coordination core did not accept the change: " + error.message());
}

coord::Task<Response> store_item(
    const AclRequest& to, acl::Noun noun, std::string id, json::object item, std::string secret) {
    item[json::string_view(noun.id.data(), noun.id.size())] = id;
    const auto hash = agent::rights::hash_secret(json::serialize(item));
    item["Hash"] = hash;
    auto note = to.note;
    note.deed.key = id;
    note.deed.to =
        agent::rights::text_in(item, noun.kind == AclKind::token ? "Description" : "Name");
    const auto written = co_await to.store.put(noun.kind, id, std::move(item), note.make());
    if (!written) co_return not_written(written.error());
    const auto table = to.table();
    const auto* stored = acl::find_item(*table, noun, id);
    if (stored == nullptr) co_return plain(500, "the change is stored but not visible here yet");
    auto out = *stored;
    if (!secret.empty()) out["SecretID"] = secret;
    co_return reply(to.asked, acl::shown(*table, noun, std::move(out)));
}

// Returns the item to change, or a new one.
AclItem begin_item(const AclTable& table, const acl::Noun& noun, const std::string& id) {
    if (id.empty()) return json::object();
    const auto* found = acl::find_item(table, noun, id);
    if (found == nullptr) return missing_item(noun);
    auto item = *found;
    item.erase("CreateIndex");
    item.erase("ModifyIndex");
    return item;
}

// Returns an error message; empty: a new token may have these.
std::string refuse_new_token(const AclTable& table,
                             const Request& asked,
                             const std::string& accessor,
                             const std::string& secret) {
    // Consul's legacy tokens, and the one in its configuration, may have any text as their secret.
    const bool is_imported = asked.has("import") && secret != "anonymous" && secret != "<hidden>";
    if (!coord::is_uuid(accessor) || !(coord::is_uuid(secret) || is_imported))
        return "Invalid Token: AccessorID or SecretID - not a valid UUID";
    if (acl::find_item(table, acl::tokens, accessor) != nullptr)
        return "Invalid Token: AccessorID is already in use";
    if (table.by_secret_hash.contains(agent::rights::hash_secret(secret)))
        return "Invalid Token: SecretID is already in use";
    return {};
}

coord::Task<Response> write_token(AclRequest to, AclTokenBody body) {
    const auto table = to.table();
    std::string id = to.asked.parameter;
    constexpr std::string_view clone = "/clone";
    const bool is_clone = id.ends_with(clone);
    if (is_clone) id.resize(id.size() - clone.size());
    auto begun = begin_item(*table, acl::tokens, id);
    if (auto* refusal = std::get_if<Response>(&begun)) co_return std::move(*refusal);
    auto& item = std::get<json::object>(begun);
    const bool is_new = id.empty() || is_clone;
    if (!is_new) {
        auto wrong = acl::refuse_id(
            acl::tokens, body.accessor, std::string(agent::rights::text_in(item, acl::tokens.id)));
        if (wrong.empty()) wrong = acl::refuse_changed(body, item);
        if (!wrong.empty()) co_return plain(400, std::move(wrong));
    }

    auto accessor =
        is_new ? body.accessor : std::string(agent::rights::text_in(item, acl::tokens.id));
    if (accessor.empty()) accessor = coord::random_uuid();
    std::string secret;
    std::string wrong;
    if (!is_clone || !body.description.empty()) item["Description"] = text(body.description);
    if (is_new) {
        secret = body.secret.empty() ? coord::random_uuid() : body.secret;
        wrong = refuse_new_token(*table, to.asked, accessor, secret);
        if (!wrong.empty()) co_return plain(400, std::move(wrong));
        // Ignore errors: others may do the same now, and the next new token removes the rest.
        static_cast<void>(co_await to.store.forget_expired(to.now_ms));
        item["SecretHash"] = agent::rights::hash_secret(secret);
        item["CreateTime"] = acl::format_time(to.now_ms);
        if (!is_clone) item["Local"] = body.local.value_or(false);
        wrong = acl::set_expiration(body, to.now_ms, item);
    }
    if (!is_clone && wrong.empty()) {
        wrong = acl::add_grants(*table, body, item);
        if (wrong.empty()) wrong = acl::link_all(*table, acl::roles, body.roles, item["Roles"]);
    }
    if (!wrong.empty()) co_return plain(400, std::move(wrong));
    co_return co_await store_item(
        to, acl::tokens, std::move(accessor), std::move(item), std::move(secret));
}

// Copies the body into the item. Returns an error message; empty: there is no error.
using Fill = std::function<std::string(const AclTable& table, json::object& item)>;

coord::Task<Response>
write_named(AclRequest to, acl::Noun noun, std::string name, std::string given_id, Fill fill) {
    const auto table = to.table();
    auto id = to.asked.parameter;
    auto begun = begin_item(*table, noun, id);
    if (auto* refusal = std::get_if<Response>(&begun)) co_return std::move(*refusal);
    auto& item = std::get<json::object>(begun);
    if (id == agent::rights::management_policy)
        co_return plain(
            403, ApiError::permission_denied, "the policy global-management cannot be changed");
    // An import keeps the id that the item had in Consul.
    if (id.empty() && to.asked.has("import")) {
        if (!coord::is_uuid(given_id) || acl::find_item(*table, noun, given_id) != nullptr)
            co_return plain(400, "Invalid ID: it must be a UUID that is not in use");
        id = given_id;
    }
    auto wrong = acl::refuse_id(noun, given_id, id);
    if (wrong.empty()) wrong = acl::refuse_name(*table, noun, name, id);
    if (wrong.empty()) wrong = fill(*table, item);
    if (!wrong.empty()) co_return plain(400, std::move(wrong));
    item["Name"] = name;
    if (id.empty()) id = coord::random_uuid();
    std::string no_secret;
    co_return co_await store_item(to, noun, std::move(id), std::move(item), std::move(no_secret));
}

coord::Task<Response> write_policy(AclRequest to, AclPolicyBody body) {
    Fill fill = [body](const AclTable&, json::object& item) {
        const auto fault = agent::rights::parse_policy(body.rules).error;
        if (!fault.empty()) return "Failed to parse ACL rules: " + fault;
        item["Description"] = text(body.description);
        item["Rules"] = text(body.rules);
        item["Datacenters"] = acl::texts(body.datacenters);
        return std::string();
    };
    return write_named(std::move(to), acl::policies, body.name, body.id, std::move(fill));
}

coord::Task<Response> write_role(AclRequest to, AclRoleBody body) {
    Fill fill = [body](const AclTable& table, json::object& item) {
        item["Description"] = text(body.description);
        return acl::add_grants(table, body, item);
    };
    return write_named(std::move(to), acl::roles, body.name, body.id, std::move(fill));
}

coord::Task<Response> remove_item(AclRequest to, acl::Noun noun) {
    const auto& id = to.asked.parameter;
    if (id.empty()) co_return plain(400, "Missing " + std::string(noun.word) + " ID");
    if (id == agent::rights::management_policy || id == agent::rights::anonymous_token)
        co_return plain(403,
                        ApiError::permission_denied,
                        "the " + std::string(noun.word) + " cannot be deleted");
    if (acl::find_item(*to.table(), noun, id) == nullptr) co_return missing_item(noun);
    const auto removed = co_await to.store.remove(noun.kind, id, to.note.make());
    co_return removed ? reply(to.asked, json::value(true)) : not_written(removed.error());
}

coord::Task<Response> remove_token(AclRequest to) {
    return remove_item(std::move(to), acl::tokens);
}
coord::Task<Response> remove_policy(AclRequest to) {
    return remove_item(std::move(to), acl::policies);
}
coord::Task<Response> remove_role(AclRequest to) { return remove_item(std::move(to), acl::roles); }

AclTable::Items
first_tokens(const std::string& accessor, const std::string& secret, const std::string& created) {
    const json::array management{
        json::object{{"ID",
                      json::string(agent::rights::management_policy.data(),
                                   agent::rights::management_policy.size())}}};
    AclTable::Items first;
    first[accessor] = {{"AccessorID", accessor},
                       {"Description", "Bootstrap Token (Global Management)"},
                       {"Policies", management},
                       {"Local", false},
                       {"CreateTime", created},
                       {"Hash", agent::rights::hash_secret(accessor)},
                       {"SecretHash", agent::rights::hash_secret(secret)}};
    const std::string anonymous(agent::rights::anonymous_token);
    first[anonymous] = {{"AccessorID", anonymous},
                        {"Description", "Anonymous Token"},
                        {"Local", false},
                        {"CreateTime", created},
                        {"Hash", agent::rights::hash_secret(anonymous)},
                        {"SecretHash", ""}};
    return first;
}

coord::Task<Response> bootstrap(AclRequest to, AclBootstrapBody body) {
    auto secret = std::move(body.secret);
    if (secret.empty()) secret = coord::random_uuid();
    if (!coord::is_uuid(secret)) co_return plain(400, "Bootstrap secret must be a valid UUID");
    const auto accessor = coord::random_uuid();
    auto first = first_tokens(accessor, secret, acl::format_time(to.now_ms));
    const auto done = co_await to.store.bootstrap(std::move(first));
    if (!done && done.error() == coord::Errc::node_exists)
        co_return plain(
            403, ApiError::permission_denied, "ACL bootstrap no longer allowed (reset index: 1)");
    if (!done) co_return not_written(done.error());
    const auto table = to.table();
    const auto* stored = acl::find_item(*table, acl::tokens, accessor);
    if (stored == nullptr) co_return plain(500, "the change is stored but not visible here yet");
    auto out = *stored;
    out["ID"] = out["SecretID"] = secret;
    co_return reply(to.asked, acl::shown(*table, acl::tokens, std::move(out)));
}

// ---- both threads

Response refuse_off() { return plain(401, ApiError::tokens_disabled); }

bool is_off(const Api& api) { return !api.gate.has_tokens(); }

using AclWork = std::function<coord::Task<Response>(AclRequest)>;

// Runs `work` on the agent thread, unless ACLs are off.
coord::Task<Response> on_store(AdminApi& api, const Request& request, AclWork work) {
    if (is_off(api)) co_return refuse_off();
    auto asked = request;
    asked.on_hangup = nullptr;
    // The first tokens are written together, and recorded afterwards.
    const bool has_note = request.method != "GET" && !request.target.path.ends_with("/bootstrap");
    PreparedNote note;
    auto deed = name_deed(request);
    if (has_note) note = co_await prepare_note(api, request, std::move(deed));
    std::function<coord::Task<Response>()> errand = [&store = api.parts.acl,
                                                     now = api.options.clock_ms(),
                                                     asked,
                                                     note = std::move(note),
                                                     work = std::move(work)] {
        return work(AclRequest{store, now, asked, note});
    };
    co_return co_await on_agent(api, std::move(errand));
}

// The same with the request's body.
template <class Body>
coord::Task<Response> write_item(AdminApi& api,
                                 const Request& request,
                                 Decoded<Body> (*decode)(std::string_view),
                                 coord::Task<Response> (*write)(AclRequest, Body)) {
    if (is_off(api)) co_return refuse_off();
    auto body = told(request, decode(request.body.empty() ? "{}" : std::string_view(request.body)));
    if (!body.value) co_return plain(400, std::move(body.error));
    AclWork work = [write, body = std::move(*body.value)](AclRequest to) {
        return write(std::move(to), body);
    };
    co_return co_await on_store(api, request, std::move(work));
}

// Reads do not block. Their index is the highest ModifyIndex of the existing items.
coord::Task<Response> read_store(AdminApi& api, const Request& request, AclWork work) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    auto response = co_await on_store(api, request, std::move(work));
    if (is_off(api)) co_return response;
    std::uint64_t index = 1;
    const auto table = api.gate.tokens();
    for (const auto items : {&AclTable::tokens, &AclTable::policies, &AclTable::roles}) {
        for (const auto& [id, item] : (*table).*items) {
            const auto* changed = item.if_contains("ModifyIndex");
            if (changed != nullptr) index = std::max(index, changed->to_number<std::uint64_t>());
        }
    }
    add_read_headers(api, "stale", index, response);
    co_return response;
}

coord::Task<Response> list_items(AclRequest from, acl::Noun noun) {
    const auto table = from.table();
    json::array out;
    for (const auto& [id, item] : (*table).*noun.items) {
        if (noun.kind != AclKind::policy && !acl::is_wanted(from.asked, item)) continue;
        auto object = acl::shown(*table, noun, item);
        object.erase("Rules");
        if (noun.kind == AclKind::policy) object.emplace("Datacenters", nullptr);
        out.push_back(std::move(object));
    }
    co_return reply(from.asked, out);
}

coord::Task<Response> read_item(AclRequest from, acl::Noun noun, bool by_name) {
    const auto& id = from.asked.parameter;
    if (id.empty()) co_return plain(400, "Missing " + std::string(noun.word) + " ID");
    const auto table = from.table();
    const auto* item =
        by_name ? acl::find_named(*table, noun, id) : acl::find_item(*table, noun, id);
    if (item == nullptr) co_return missing_item(noun);
    co_return reply(from.asked, acl::shown(*table, noun, *item));
}

coord::Task<Response> read_self(AclRequest from) {
    const auto secret = token_in(from.asked);
    const auto table = from.table();
    const auto* token = table->find(secret, from.now_ms);
    if (token == nullptr)
        co_return plain(403, ApiError::unknown_token, "this request has no token");
    auto item = *acl::find_item(*table, acl::tokens, token->accessor);
    item["SecretID"] = std::string(secret);
    co_return reply(from.asked, acl::shown(*table, acl::tokens, std::move(item)));
}

}  // namespace

coord::Task<Response> put_acl_bootstrap(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_bootstrap, bootstrap);
}

// For logins and other endpoints that only Consul has.
coord::Task<Response> refuse_acl(Api& api, const Request& request) {
    if (!api.gate.has_tokens()) co_return plain(401, ApiError::tokens_disabled);
    co_return plain(501, std::string(words_of(ApiError::not_served)) + " " + request.target.path);
}

coord::Task<Response> get_acl_replication(Api& api, const Request& request) {
    if (!api.gate.has_tokens()) co_return plain(401, ApiError::tokens_disabled);
    co_return reply(request,
                    json::object{{"Enabled", false},
                                 {"Running", false},
                                 {"SourceDatacenter", ""},
                                 {"ReplicationType", ""},
                                 {"ReplicatedIndex", 0},
                                 {"ReplicatedRoleIndex", 0},
                                 {"ReplicatedTokenIndex", 0},
                                 {"LastSuccess", "0001-01-01T00:00:00Z"},
                                 {"LastError", "0001-01-01T00:00:00Z"}});
}

coord::Task<Response> get_acl_nothing(Api& api, const Request& request) {
    if (!api.gate.has_tokens()) co_return plain(401, ApiError::tokens_disabled);
    co_return reply(request, json::array());
}

coord::Task<Response> get_acl_tokens(AdminApi& api, const Request& request) {
    return read_store(
        api, request, [](AclRequest from) { return list_items(std::move(from), acl::tokens); });
}

coord::Task<Response> get_acl_token_self(AdminApi& api, const Request& request) {
    return read_store(api, request, read_self);
}

coord::Task<Response> get_acl_token(AdminApi& api, const Request& request) {
    return read_store(api, request, [](AclRequest from) {
        return read_item(std::move(from), acl::tokens, false);
    });
}

coord::Task<Response> put_acl_token(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_token, write_token);
}

coord::Task<Response> delete_acl_token(AdminApi& api, const Request& request) {
    return on_store(api, request, remove_token);
}

coord::Task<Response> get_acl_policies(AdminApi& api, const Request& request) {
    return read_store(
        api, request, [](AclRequest from) { return list_items(std::move(from), acl::policies); });
}

coord::Task<Response> get_acl_policy(AdminApi& api, const Request& request) {
    return read_store(api, request, [](AclRequest from) {
        return read_item(std::move(from), acl::policies, false);
    });
}

coord::Task<Response> get_acl_policy_by_name(AdminApi& api, const Request& request) {
    return read_store(api, request, [](AclRequest from) {
        return read_item(std::move(from), acl::policies, true);
    });
}

coord::Task<Response> put_acl_policy(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_policy, write_policy);
}

coord::Task<Response> delete_acl_policy(AdminApi& api, const Request& request) {
    return on_store(api, request, remove_policy);
}

coord::Task<Response> get_acl_roles(AdminApi& api, const Request& request) {
    return read_store(
        api, request, [](AclRequest from) { return list_items(std::move(from), acl::roles); });
}

coord::Task<Response> get_acl_role(AdminApi& api, const Request& request) {
    return read_store(api, request, [](AclRequest from) {
        return read_item(std::move(from), acl::roles, false);
    });
}

coord::Task<Response> get_acl_role_by_name(AdminApi& api, const Request& request) {
    return read_store(
        api, request, [](AclRequest from) { return read_item(std::move(from), acl::roles, true); });
}

coord::Task<Response> put_acl_role(AdminApi& api, const Request& request) {
    return write_item(api, request, decode_acl_role, write_role);
}

coord::Task<Response> delete_acl_role(AdminApi& api, const Request& request) {
    return on_store(api, request, remove_role);
}

}  // namespace http
