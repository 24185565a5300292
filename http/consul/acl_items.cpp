#include "http/consul/acl_items.hpp"

#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

namespace http::acl {
namespace {

constexpr std::size_t acl_name_bytes_max = 128;
constexpr std::chrono::minutes token_ttl_min{1};

std::string in_quotes(std::string_view name) { return "\"" + std::string(name) + "\""; }

// Returns the links with current names, without deleted items.
json::array shown_links(const AclTable& table, const Noun& noun, const json::value* links) {
    json::array out;
    for (const auto& link : links == nullptr ? json::array() : links->as_array()) {
        const std::string id(agent::rights::text_in(link.as_object(), "ID"));
        const auto* item = find_item(table, noun, id);
        if (item != nullptr) out.push_back({{"ID", id}, {"Name", item->at("Name")}});
    }
    return out;
}

}  // namespace

std::string format_time(std::int64_t time_ms) {
    const std::time_t seconds = time_ms / 1000;
    std::tm utc{};
    ::gmtime_r(&seconds, &utc);
    char out[32] = {};
    std::strftime(out, sizeof out, "%Y-%m-%dT%H:%M:%SZ", &utc);  // RFC 3339
    return out;
}

const json::object* find_item(const AclTable& table, const Noun& noun, const std::string& id) {
    const auto& items = table.*noun.items;
    const auto found =
        items.find(id == "anonymous" ? std::string(agent::rights::anonymous_token) : id);
    return found == items.end() ? nullptr : &found->second;
}

const json::object* find_named(const AclTable& table, const Noun& noun, std::string_view name) {
    for (const auto& [id, item] : table.*noun.items)
        if (agent::rights::text_in(item, "Name") == name) return &item;
    return nullptr;
}

// As in Consul, empty lists are omitted.
json::object shown(const AclTable& table, const Noun& noun, json::object item) {
    item.erase("SecretHash");
    item.erase("ExpiresMs");
    for (const auto* linked : {&policies, &roles}) {
        const json::string_view key = linked == &roles ? "Roles" : "Policies";
        if (const auto* links = item.if_contains(key))
            item[key] = shown_links(table, *linked, links);
    }
    for (const auto* list :
         {"Policies", "Roles", "ServiceIdentities", "NodeIdentities", "Datacenters"}) {
        const auto* found = item.if_contains(list);
        if (found != nullptr && found->is_array() && found->get_array().empty()) item.erase(list);
    }
    const bool is_anonymous =
        agent::rights::text_in(item, tokens.id) == agent::rights::anonymous_token;
    if (noun.kind == AclKind::token && !item.contains("SecretID"))
        item["SecretID"] = is_anonymous ? "anonymous" : "<hidden>";
    return item;
}

json::array texts(const std::vector<std::string>& from) {
    json::array out;
    for (const auto& each : from) out.emplace_back(text(each));
    return out;
}

std::string link_all(const AclTable& table,
                     const Noun& noun,
                     const std::vector<AclLink>& wanted,
                     json::value& out) {
    json::array links;
    for (const auto& [id, name] : wanted) {
        const auto* found = id.empty() ? find_named(table, noun, name) : find_item(table, noun, id);
        if (found == nullptr)
            return "No such ACL " + std::string(noun.word) +
                   (id.empty() ? " with name " + in_quotes(name) : " with ID " + in_quotes(id));
        links.push_back(json::object{{"ID", found->at("ID")}});
    }
    out = std::move(links);
    return {};
}

std::string add_grants(const AclTable& table, const AclGrants& body, json::object& item) {
    auto& services = item["ServiceIdentities"].emplace_array();
    for (const auto& [name, datacenters] : body.services) {
        json::object identity{{"ServiceName", text(name)}};
        if (!datacenters.empty()) identity["Datacenters"] = texts(datacenters);
        services.emplace_back(std::move(identity));
    }
    auto& nodes = item["NodeIdentities"].emplace_array();
    for (const auto& [name, datacenter] : body.nodes)
        nodes.push_back({{"NodeName", text(name)},
                         {"Datacenter", text(datacenter.empty() ? table.datacenter : datacenter)}});
    return link_all(table, policies, body.policies, item["Policies"]);
}

std::string refuse_name(const AclTable& table,
                        const Noun& noun,
                        const std::string& name,
                        const std::string& id) {
    const auto title = noun.kind == AclKind::policy ? std::string("Policy") : std::string("Role");
    const auto is_valid = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '-' || c == '_';
    };
    if (name.empty()) return "Invalid " + title + ": no Name is set";
    if (name.size() > acl_name_bytes_max || !std::all_of(name.begin(), name.end(), is_valid))
        return "Invalid " + title +
               ": invalid Name. Only alphanumeric characters, '-' and '_' are allowed";
    const auto* same = find_named(table, noun, name);
    if (same != nullptr && agent::rights::text_in(*same, "ID") != id)
        return "Invalid " + title + ": A " + title + " with Name " + in_quotes(name) +
               " already exists";
    return {};
}

std::string set_expiration(const AclTokenBody& body, std::int64_t now_ms, json::object& item) {
    const bool has_ttl = body.ttl && body.ttl->count() != 0;
    if (has_ttl && body.expires_ms)
        return "Token Expiration TTL and Token Expiration Time cannot both be set";
    if (!has_ttl && !body.expires_ms) return {};
    const auto end = has_ttl ? now_ms + body.ttl->count() : *body.expires_ms;
    if (end - now_ms < std::chrono::milliseconds(token_ttl_min).count())
        return "ExpirationTime cannot be less than 1m0s in the future";
    item["ExpiresMs"] = end;
    item["ExpirationTime"] = format_time(end);
    return {};
}

std::string refuse_changed(const AclTokenBody& body, const json::object& item) {
    const bool is_shown = body.secret == "<hidden>" || body.secret == "anonymous";
    const bool is_secret_new =
        !body.secret.empty() && !is_shown &&
        agent::rights::hash_secret(body.secret) != agent::rights::text_in(item, "SecretHash");
    if (is_secret_new) return "Changing a token's SecretID is not permitted";
    if (body.local && item.contains("Local") && item.at("Local") != *body.local)
        return "Cannot toggle local mode of a token";
    const bool is_end_new = body.expires_ms && format_time(*body.expires_ms) !=
                                                   agent::rights::text_in(item, "ExpirationTime");
    if ((body.ttl && body.ttl->count() != 0) || is_end_new)
        return "Cannot change the expiration time of a token";
    return {};
}

std::string refuse_id(const Noun& noun, const std::string& given, const std::string& id) {
    if (given.empty() || given == id) return {};
    const std::string word(noun.word);
    return id.empty() ? "Cannot specify the ID when creating a new " + word
                      : "The ID of the " + word + " in URL and payload do not match";
}

bool is_wanted(const Request& asked, const json::object& item) {
    constexpr std::array<std::array<std::string_view, 3>, 3> links{
        {{"policy", "Policies", "ID"},
         {"role", "Roles", "ID"},
         {"servicename", "ServiceIdentities", "ServiceName"}}};
    if (!asked.query("authmethod").empty()) return false;
    return std::all_of(links.begin(), links.end(), [&](const auto& link) {
        const auto [parameter, list, member] = link;
        const auto wanted = asked.query(parameter);
        if (wanted.empty()) return true;
        const auto* found = item.if_contains(json::string_view(list.data(), list.size()));
        const auto* all = found == nullptr ? nullptr : found->if_array();
        const auto is_wanted = [&, key = member](const auto& each) {
            return agent::rights::text_in(each.as_object(), key) == wanted;
        };
        return all != nullptr && std::any_of(all->begin(), all->end(), is_wanted);
    });
}

}  // namespace http::acl
