#include "agent/cluster/rights/rules.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>

namespace agent::rights {
namespace {

std::string_view common_start(std::string_view a, std::string_view b) {
    const auto end = std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first;
    return a.substr(0, static_cast<std::size_t>(end - a.begin()));
}

// Returns the access of the longest prefix of `name`. In alphabetical order, take the last rule up
// to `name`. If it is not a prefix of `name`, every rule that is one is also a prefix of the part
// that both have in common.
Access find_longest(const Rules::Names& prefixes, std::string_view name) {
    for (;;) {
        auto rule = prefixes.upper_bound(name);
        if (rule == prefixes.begin()) return Access::deny;
        --rule;
        if (name.starts_with(rule->first)) return rule->second;
        name = common_start(name, rule->first);
    }
}

Access merged(Access a, Access b) {
    return a == Access::deny || b == Access::deny ? Access::deny : std::max(a, b);
}

}  // namespace

std::string as_compared(Resource resource, std::string_view name) {
    const bool ignores_case = resource == Resource::service || resource == Resource::node ||
                              resource == Resource::session || resource == Resource::agent;
    return ignores_case ? fold_case(name) : std::string(name);
}

Rules Rules::everything() {
    Rules rules;
    for (auto& of : rules.rules_) of.prefixes[""] = Access::write;
    return rules;
}

void Rules::set(Resource resource, std::string_view name, Access access) {
    rules_.at(static_cast<std::size_t>(resource)).names[as_compared(resource, name)] = access;
}

void Rules::set_prefix(Resource resource, std::string_view prefix, Access access) {
    rules_.at(static_cast<std::size_t>(resource)).prefixes[as_compared(resource, prefix)] = access;
}

void Rules::merge(const Rules& other) {
    const auto add = [](Names& to, const Names& from) {
        for (const auto& [name, access] : from) {
            const auto [rule, is_new] = to.emplace(name, access);
            if (!is_new) rule->second = merged(rule->second, access);
        }
    };
    for (std::size_t i = 0; i < rules_.size(); ++i) {
        add(rules_.at(i).names, other.rules_.at(i).names);
        add(rules_.at(i).prefixes, other.rules_.at(i).prefixes);
    }
}

Access Rules::find(Resource resource, std::string_view name) const {
    const auto& [names, prefixes] = rules_.at(static_cast<std::size_t>(resource));
    if (names.empty() && prefixes.size() == 1 && prefixes.begin()->first.empty())
        return prefixes.begin()->second;  // The usual case needs no copy of the name.
    const auto compared = as_compared(resource, name);
    const auto exact = names.find(compared);
    return exact != names.end() ? exact->second : find_longest(prefixes, compared);
}

bool Rules::has(Resource resource, Access access) const {
    const auto& [names, prefixes] = rules_.at(static_cast<std::size_t>(resource));
    const auto is_enough = [&](const auto& rule) { return rule.second >= access; };
    return std::any_of(names.begin(), names.end(), is_enough) ||
           std::any_of(prefixes.begin(), prefixes.end(), is_enough);
}

bool Rules::covers(Resource resource, std::string_view given, Access access) const {
    const auto prefix = as_compared(resource, given);
    const auto& [names, prefixes] = rules_.at(static_cast<std::size_t>(resource));
    const auto is_enough = [&](const Names& rules) {
        auto rule = rules.lower_bound(prefix);
        while (rule != rules.end() && rule->first.starts_with(prefix) && rule->second >= access)
            ++rule;
        return rule == rules.end() || !rule->first.starts_with(prefix);
    };
    return find_longest(prefixes, prefix) >= access && is_enough(names) && is_enough(prefixes);
}

}  // namespace agent::rights
