// Tested by: tests/system/tokens_test.py
#include "agent/cluster/rights/token_compiler.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/rights/built_in.hpp"
#include "agent/cluster/rights/policy.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>
#include <utility>

namespace agent::rights {
namespace {

namespace json = boost::json;

template <class Visit>
void each_object(const json::object& owner, std::string_view key, Visit visit) {
    const auto* list = owner.if_contains(json::string_view(key.data(), key.size()));
    const auto* array = list == nullptr ? nullptr : list->if_array();
    if (array == nullptr) return;
    for (const auto& each : *array)
        if (const auto* object = each.if_object()) visit(*object);
}

// Whether a policy or an identity applies in the datacenter with these names: it has one, or none.
bool is_for(const std::vector<std::string>& datacenter, const json::object& item) {
    const auto is_here = [&](const json::value& each) {
        const auto* name = each.if_string();
        return name != nullptr && std::ranges::any_of(datacenter, [&](const std::string& one) {
                   return fold_case({name->data(), name->size()}) == fold_case(one);
               });
    };
    const auto* one = item.if_contains("Datacenter");
    if (one != nullptr && !one->is_null() && *one != "" && !is_here(*one)) return false;
    const auto* list = item.if_contains("Datacenters");
    if (list == nullptr || list->is_null()) return true;
    const auto* names = list->if_array();
    return names != nullptr &&
           (names->empty() || std::any_of(names->begin(), names->end(), is_here));
}

// Finds the rights of one token in one datacenter.
class TokenCompiler {
public:
    TokenCompiler(const AclTable& table, std::vector<std::string> names)
        : table_(table), names_(std::move(names)) {}

    // Returns null if a policy is invalid: it may deny what the others allow.
    [[nodiscard]] std::shared_ptr<const Rules> rules_of(const json::object& token) {
        auto rules = std::make_shared<Rules>();
        std::set<std::string> policies;
        add(token, *rules, policies);
        bool is_invalid = token.contains(unreadable_field);
        each_object(token, "Roles", [&](const json::object& link) {
            const auto role = table_.roles.find(std::string(text_in(link, "ID")));
            if (role == table_.roles.end()) return;
            is_invalid = is_invalid || role->second.contains(unreadable_field);
            add(role->second, *rules, policies);
        });
        for (const auto& id : policies) {
            const auto policy = table_.parsed_policies.find(id);
            if (policy == table_.parsed_policies.end()) continue;
            if (id != management_policy && !applies(table_.policies.at(id))) continue;
            is_invalid = is_invalid || !policy->second.error.empty();
            rules->merge(policy->second.rules);
        }
        return is_invalid ? nullptr : rules;
    }

    // Whether rules_of() has met a policy or an identity that is not for all datacenters.
    [[nodiscard]] bool is_limited() const { return is_limited_; }

private:
    bool applies(const json::object& item) {
        if (is_for({}, item)) return true;
        is_limited_ = true;
        return is_for(names_, item);
    }

    void add(const json::object& holder, Rules& rules, std::set<std::string>& policies) {
        each_object(holder, "Policies", [&](const json::object& link) {
            policies.emplace(text_in(link, "ID"));
        });
        const auto grant = [&](const json::object& item, auto kind, std::string_view name) {
            if (applies(item))
                rules.merge(templated_rules(kind, std::string(name)).value_or(Rules()));
        };
        each_object(holder, "ServiceIdentities", [&](const json::object& identity) {
            grant(identity, "builtin/service", text_in(identity, "ServiceName"));
        });
        each_object(holder, "NodeIdentities", [&](const json::object& identity) {
            grant(identity, "builtin/node", text_in(identity, "NodeName"));
        });
        each_object(holder, "TemplatedPolicies", [&](const json::object& policy) {
            grant(
                policy, text_in(policy, "TemplateName"), variable_in(policy, "TemplateVariables"));
        });
    }

    const AclTable& table_;
    std::vector<std::string> names_;
    bool is_limited_ = false;
};

void raise_index(AclTable& table, const json::object& item) {
    const auto* changed = item.if_contains("ModifyIndex");
    if (changed != nullptr && changed->is_int64())
        table.index = std::max(table.index, static_cast<std::uint64_t>(changed->get_int64()));
}

}  // namespace

void compile_token(AclTable& table, const std::string& accessor, const json::object& token) {
    raise_index(table, token);
    TokenCompiler compiler(table, {table.datacenter});
    auto rules = compiler.rules_of(token);
    if (compiler.is_limited()) table.limited_tokens.emplace(accessor, true);
    const bool is_invalid = !rules;
    if (is_invalid) rules = std::make_shared<const Rules>();
    if (accessor == anonymous_token) {
        table.is_anonymous_invalid = is_invalid;
        table.anonymous = std::move(rules);
        return;
    }
    const auto* expires = token.if_contains("ExpiresMs");
    const auto* end = expires == nullptr ? nullptr : expires->if_int64();
    if (expires != nullptr && end == nullptr) return;
    if (!table.by_secret_hash.emplace(text_in(token, "SecretHash"),
                                      {accessor, std::move(rules), end == nullptr ? 0 : *end}))
        table.has_twins = true;
}

void remove_token(AclTable& table, const std::string& accessor) {
    if (!table.tokens.contains(accessor)) return;
    table.by_secret_hash.erase(text_in(table.tokens.at(accessor), "SecretHash"));
    table.limited_tokens.erase(accessor);
    table.tokens.erase(accessor);
}

void AclTable::compile() {
    for (const auto& [id, policy] : built_in_policies()) policies.emplace(id, policy);
    parsed_policies = {};
    parsed_policies.emplace(management_policy, {Rules::everything(), {}});
    invalid_policies.clear();
    for (const auto& [id, role] : roles) raise_index(*this, role);
    for (const auto& [id, policy] : policies) {
        raise_index(*this, policy);
        if (id == management_policy) continue;
        auto& parsed = parsed_policies[id] =
            parse_policy(text_in(policy, "Rules"), PolicyOrigin::stored);
        if (policy.contains(unreadable_field)) parsed.error = "it cannot be read";
        if (!parsed.error.empty() && is_for({datacenter}, policy))
            invalid_policies.emplace_back(text_in(policy, "Name"));
    }
    limited_tokens = {};
    by_secret_hash = {};
    has_twins = false;
    anonymous.reset();
    is_anonymous_invalid = false;
    for (const auto& [accessor, token] : tokens) compile_token(*this, accessor, token);
}

Rules AclTable::rules_in(const std::string& accessor, std::vector<std::string> names) const {
    const auto token = tokens.find(accessor);
    if (token == tokens.end()) return {};
    const auto rules = TokenCompiler(*this, std::move(names)).rules_of(token->second);
    return rules ? *rules : Rules();
}

}  // namespace agent::rights
