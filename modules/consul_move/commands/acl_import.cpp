// Tested by: tests/system/import_consul_test.py
#include "modules/consul_move/commands/acl_import.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "modules/consul_move/commands/consul_items.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli::consul_move {
namespace {

namespace json = boost::json;

// Roster accepts no token that expires within a minute.
constexpr std::int64_t token_life_seconds_min = 90;
constexpr std::size_t named_tokens_max = 100;  // of those that only Roster has

// Roster's policies or roles, and how far the import has come with them.
struct NamedItems {
    std::string word;  // "policy"
    // By name: whether each of Consul's with that name is the same in Roster.
    std::map<std::string, bool> settled = {};

    [[nodiscard]] std::string path(const std::string& id) const {
        return "/v1/acl/" + word + "/" + coord::percent_encode(id);
    }
};

std::string name_token(const json::value& token) {
    const auto description = text_at(token, "Description");
    return text_at(token, "AccessorID") + (description.empty() ? "" : " (" + description + ")");
}

class AclImport {
public:
    AclImport(ImportRun& run, std::int64_t now_ms) : run_(run), now_ms_(now_ms) {}

    void read_settings();
    void copy_policies();
    void copy_roles();
    void copy_tokens();

private:
    bool copy_named(NamedItems& items, const Counterparts& pair, const json::object& form);
    void copy_token(const json::value& token, const json::value& present);
    void link_legacy_rules(const std::string& accessor, json::object& token);
    [[nodiscard]] bool has_secret(const std::string& accessor, const std::string& secret);
    [[nodiscard]] ApiResult write_token(const json::value& token, const ImportItem& item) const;
    coord::Fallible check_links(const json::object& form) const;
    void tell_of_templates(const std::string& name, const json::value& holder);

    ImportRun& run_;
    std::int64_t now_ms_;
    DatacenterSwap swap_;
    NamedItems policies_{"policy"};
    NamedItems roles_{"role"};
    std::map<std::string, json::value> legacy_policies_;  // of Roster, by id
};

void AclImport::read_settings() {
    const auto ours = read_names(run_.roster.get("/v1/catalog/datacenters"));
    if (const auto* failure = std::get_if<ApiFailure>(&ours)) return run_.fail(*failure);
    const auto& names = std::get<std::vector<std::string>>(ours);
    if (names.empty()) return run_.fail(unexpected_reply("no datacenter"));
    // Consul puts its own datacenter first: the list is sorted by distance.
    const auto listed = run_.consul.get("/v1/catalog/datacenters");
    if (const auto* failure = std::get_if<ApiFailure>(&listed)) return run_.fail(*failure);
    const auto theirs = read_names(listed);
    const auto* near = std::get_if<std::vector<std::string>>(&theirs);
    swap_ = {near == nullptr || near->empty() ? "" : near->front(), names.front()};
    // This is certain, but needs a right.
    const auto self = run_.consul.get("/v1/agent/self");
    if (const auto* reply = std::get_if<net::HttpReply>(&self)) {
        boost::system::error_code malformed;
        const auto agent = json::parse(reply->body, malformed);
        swap_.consul = text_at(member_at(agent, "Config"), "Datacenter");
        if (reply->find("X-Consul-Default-ACL-Policy") == "allow" ||
            text_at(member_at(agent, "DebugConfig"), "ACLDefaultPolicy") == "allow")
            run_.report.note("Consul's default policy is allow. In Roster, a token may do only "
                             "what its policies allow.");
    }
    if (swap_.consul.empty()) return run_.fail({exit_failed, "Consul names no datacenter"});
    if (swap_.consul != swap_.roster)
        run_.report.note("Rights for the datacenter " + swap_.consul + " become rights for " +
                         swap_.roster + ", which is Roster's.");
}

bool AclImport::copy_named(NamedItems& items, const Counterparts& pair, const json::object& form) {
    ImportItem item{text_at(form, "Name"), form, std::nullopt, check_links(form)};
    const auto present_id = text_at(pair.roster != nullptr ? *pair.roster : *pair.consul, "ID");
    if (pair.roster != nullptr) {
        const auto present = run_.read(Side::roster, items.path(present_id));
        item.present = &items == &roles_ ? holder_form(present, {}) : policy_form(present, {});
    }
    const bool is_settled = run_.settle(item, [&] {
        auto body = form;
        body["ID"] = present_id;
        const auto path =
            item.present ? items.path(present_id) : "/v1/acl/" + items.word + "?import";
        return run_.roster.put(path, json::serialize(body));
    });
    // A role with the same links still differs if one of its policies does.
    items.settled.emplace(item.name, true).first->second &= is_settled && !item.writable.failed();
    return is_settled;
}

void AclImport::copy_policies() {
    auto listed = run_.list(Side::consul, "/v1/acl/policies");
    const auto is_built_in = [](const auto& one) {
        return text_at(one, "ID") == management_policy_id;
    };
    listed.erase(std::remove_if(listed.begin(), listed.end(), is_built_in), listed.end());
    policies_.settled["global-management"] = true;
    json::array ours;
    for (const auto& policy : run_.list(Side::roster, "/v1/acl/policies")) {
        if (const auto id = text_at(policy, "ID"); text_at(policy, "Name") == "legacy-" + id)
            legacy_policies_[id] = policy;
        else if (!is_built_in(policy))
            ours.push_back(policy);
    }
    if (run_.has_failed()) return;
    const auto pairing = pair_items(listed, ours, policy_name);
    run_.report.begin("policy", "policies", listed.size(), pairing.only_in_roster);
    for (const auto& pair : pairing.pairs) {
        const auto id = text_at(*pair.consul, "ID");
        const auto policy = run_.read(Side::consul, policies_.path(id));
        if (run_.has_failed()) return;
        const auto rules = text_at(policy, "Rules");
        const auto form = policy_form(policy, swap_);
        if (!copy_named(policies_, pair, form)) continue;
        if (const auto mesh = name_mesh_rules(rules); !mesh.empty())
            run_.report.note(text_at(form, "Name"), "its rules for " + mesh + " have no effect");
        if (const auto rule = name_replaced_rule(rules); !rule.empty())
            run_.report.note(text_at(form, "Name"),
                             "of its rules for " + rule +
                                 ", Consul takes \"write\" and Roster the last: keep only one");
    }
}

void AclImport::copy_roles() {
    const auto listed = run_.list(Side::consul, "/v1/acl/roles");
    const auto ours = run_.list(Side::roster, "/v1/acl/roles");
    if (run_.has_failed()) return;
    const auto pairing =
        pair_items(listed, ours, [](const json::value& role) { return text_at(role, "Name"); });
    run_.report.begin("role", "roles", listed.size(), pairing.only_in_roster);
    for (const auto& pair : pairing.pairs) {
        const auto& role = *pair.consul;
        if (copy_named(roles_, pair, holder_form(role, swap_)))
            tell_of_templates("role " + text_at(role, "Name"), role);
    }
}

void AclImport::copy_tokens() {
    const auto listed = run_.list(Side::consul, "/v1/acl/tokens");
    std::map<std::string, json::value> present;
    for (const auto& token : run_.list(Side::roster, "/v1/acl/tokens"))
        present[text_at(token, "AccessorID")] = token;
    if (run_.has_failed()) return;
    // The policies of legacy tokens come first, because they are another kind of item.
    std::vector<json::value> tokens;
    for (const auto& each : listed) {
        const auto accessor = text_at(each, "AccessorID");
        const bool is_whole = accessor.empty() || (!text_at(each, "SecretID").empty() &&
                                                   member_at(each, "Legacy") != true);
        tokens.push_back(
            is_whole ? each
                     : run_.read(Side::consul, "/v1/acl/token/" + coord::percent_encode(accessor)));
    }
    const auto is_legacy = [](const auto& token) { return !text_at(token, "Rules").empty(); };
    if (const auto legacy = std::ranges::count_if(tokens, is_legacy); legacy > 0) {
        run_.report.begin("policy", "policies for legacy tokens", static_cast<std::size_t>(legacy));
        for (auto& token : tokens)
            if (is_legacy(token))
                link_legacy_rules(text_at(token, "AccessorID"), token.get_object());
        run_.report.end();
    }
    auto only_ours = present;
    only_ours.erase(std::string(anonymous_token_id));
    for (const auto& token : listed) only_ours.erase(text_at(token, "AccessorID"));
    run_.report.begin("token", "tokens", tokens.size(), only_ours.size());
    std::size_t named = 0;
    for (const auto& [accessor, token] : only_ours)
        if (++named <= named_tokens_max)
            run_.report.note(name_token(token), "only in Roster, where it stays valid");
    for (const auto& token : tokens) copy_token(token, present[text_at(token, "AccessorID")]);
    if (const auto methods = run_.list(Side::consul, "/v1/acl/auth-methods"); !methods.empty())
        run_.report.note("Auth methods and binding rules are left out: Roster has no login.");
}

// In the old syntax, every rule is for a prefix. Consul translates them.
void AclImport::link_legacy_rules(const std::string& accessor, json::object& token) {
    if (run_.has_failed()) return;
    const auto rules =
        run_.consul.get("/v1/acl/rules/translate/" + coord::percent_encode(accessor));
    if (const auto* failure = std::get_if<ApiFailure>(&rules)) return run_.fail(*failure);
    const json::object policy{{"Name", "legacy-" + accessor},
                              {"Description", "The rules of a legacy token of Consul"},
                              {"Rules", std::get<net::HttpReply>(rules).body}};
    const json::value theirs = json::object{{"ID", accessor}};
    const auto ours = legacy_policies_.find(accessor);
    copy_named(
        policies_, {&theirs, ours == legacy_policies_.end() ? nullptr : &ours->second}, policy);
    token["Policies"] = json::array{json::object{{"Name", "legacy-" + accessor}}};
}

void AclImport::copy_token(const json::value& token, const json::value& present) {
    const bool is_present = !present.is_null();
    const auto accessor = text_at(token, "AccessorID");
    const auto secret = text_at(token, "SecretID");
    ImportItem item{name_token(token), holder_form(token, swap_), std::nullopt};
    if (accessor.empty() || secret.empty() || secret == "<hidden>")
        return run_.skip(Imported::refused,
                         item.name,
                         accessor.empty()
                             ? "Consul has not given it an accessor yet"
                             : "Consul hides its secret from a token without acl = \"write\"");
    const auto* end = item.wanted.if_contains("ExpirationTime");
    if (!is_present && end != nullptr && end->as_int64() < now_ms_ / 1000 + token_life_seconds_min)
        return run_.skip(Imported::left_out, item.name, "it is about to expire");
    const bool is_anonymous = accessor == anonymous_token_id;
    const bool has_rights =
        !pick_members(item.wanted, {"Policies", "Roles", "ServiceIdentities", "NodeIdentities"})
             .empty();
    if (is_present) {
        auto form = holder_form(present, {});
        if (!is_anonymous && !has_secret(accessor, secret)) form["SecretID"] = true;
        item.present = std::move(form);
    } else if (is_anonymous && !has_rights) {
        item.present = item.wanted;  // Roster makes its own when it is bootstrapped.
    }
    item.writable = check_links(item.wanted);
    if (!run_.settle(item, [&] { return write_token(token, item); })) return;
    tell_of_templates("token " + item.name, token);
    if (is_anonymous && has_rights)
        run_.report.note(item.name, "every host that reaches Roster's API has its rights");
}

// Roster shows no secrets, but says whose a secret is.
bool AclImport::has_secret(const std::string& accessor, const std::string& secret) {
    if (run_.has_failed()) return false;
    if (coord::printable(secret) != secret) return false;  // It would end the header.
    auto request = run_.roster.request("/v1/acl/token/self");
    std::erase_if(request.header,
                  [](const auto& field) { return field.first == "X-Consul-Token"; });
    request.header.emplace_back("X-Consul-Token", secret);
    const auto found = read_object(run_.roster.call(request),
                                   [](const JsonReader& in) { return in.text("AccessorID"); });
    const auto* failure = std::get_if<ApiFailure>(&found);
    if (failure != nullptr && failure->status != 403) run_.fail(*failure);
    return failure == nullptr && std::get<std::string>(found) == accessor;
}

ApiResult AclImport::write_token(const json::value& token, const ImportItem& item) const {
    const auto accessor = text_at(token, "AccessorID");
    const auto path = "/v1/acl/token/" + coord::percent_encode(accessor);
    auto body = item.wanted;
    body["AccessorID"] = accessor;
    if (accessor != anonymous_token_id) body["SecretID"] = text_at(token, "SecretID");
    if (body.contains("ExpirationTime")) body["ExpirationTime"] = text_at(token, "ExpirationTime");
    if (item.present) {
        const auto fixed = [](const json::object& form) {
            return pick_members(form, {"SecretID", "Local", "ExpirationTime"});
        };
        if (fixed(item.wanted) == fixed(*item.present))
            return run_.roster.put(path, json::serialize(body));
        auto removed = run_.roster.send("DELETE", path);
        if (std::holds_alternative<ApiFailure>(removed)) return removed;
    }
    return run_.roster.put("/v1/acl/token?import", json::serialize(body));
}

coord::Fallible AclImport::check_links(const json::object& form) const {
    const json::value holder = form;
    for (const auto& [key, items] :
         {std::pair("Policies", &policies_), std::pair("Roles", &roles_)}) {
        for (const auto& link : list_at(holder, key))
            if (const auto name = text_at(link, "Name");
                !items->settled.contains(name) || !items->settled.at(name))
                return coord::failure("its " + items->word + " " + name +
                                      " is not the same in Roster");
    }
    return {};
}

void AclImport::tell_of_templates(const std::string& name, const json::value& holder) {
    if (const auto foreign = name_foreign_templates(holder); !foreign.empty())
        run_.report.fail(
            {exit_failed, printable(name + " lacks its templated policies: " + foreign)});
}

}  // namespace

void import_acls(ImportRun& run, std::int64_t now_ms) {
    AclImport acls(run, now_ms);
    const auto ours = run.roster.get("/v1/acl/policies");
    if (const auto* failure = std::get_if<ApiFailure>(&ours);
        failure != nullptr && failure->status == 401)
        run.fail({exit_failed,
                  "Roster has access_control = \"off\", so it takes no policies, roles or tokens"});
    if (!run.has_failed()) acls.read_settings();
    for (const auto step :
         {&AclImport::copy_policies, &AclImport::copy_roles, &AclImport::copy_tokens}) {
        run.report.end();
        (acls.*step)();
    }
    run.end_step();
}

}  // namespace agent::cli::consul_move
