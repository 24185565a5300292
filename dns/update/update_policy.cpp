#include "dns/update/update_policy.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace dns {

namespace {

// "*" matches all names, "*.office" matches all names below office.
bool matches_grant(const std::string& pattern, const std::string& name) {
    if (pattern == "*") return true;
    return pattern.starts_with("*.") ? name.ends_with(pattern.substr(1)) : name == pattern;
}

}  // namespace

UpdatePolicy::UpdatePolicy(const std::vector<agent::config::DnsUpdateConfig>& rules,
                           const TsigKeyring& keys) {
    for (const auto& from : rules) {
        UpdateRule rule;
        const auto key = parse_name(from.key);
        if (!key || !keys.contains(fold(*key))) {
            throw std::runtime_error("dns.update: unknown dns.key \"" + from.key + "\"");
        }
        rule.key = fold(*key);
        for (const auto& name : from.names) rule.names.push_back(fold(name));
        for (const auto& text : from.reverse) {
            const auto prefix = parse_prefix(text);
            if (!prefix) {
                throw std::runtime_error("dns.update: \"" + text + "\" is not an address prefix");
            }
            rule.reverse.push_back(*prefix);
        }
        rule.lease = from.lease;
        rule.may_remove_registered = from.may_remove_registered;
        rules_.push_back(std::move(rule));
    }
}

template <class Covers>
const UpdateRule* UpdatePolicy::find_rule(const TsigKey& key, Covers covers) const {
    const auto found = std::find_if(rules_.begin(), rules_.end(), [&](const UpdateRule& rule) {
        return rule.key == key.name && covers(rule);
    });
    return found == rules_.end() ? nullptr : &*found;
}

const UpdateRule* UpdatePolicy::find(const TsigKey& key, const std::string& name) const {
    return find_rule(key, [&](const UpdateRule& rule) {
        return std::any_of(rule.names.begin(), rule.names.end(), [&](const auto& pattern) {
            return matches_grant(pattern, name);
        });
    });
}

const UpdateRule* UpdatePolicy::find(const TsigKey& key, const IpAddress& address) const {
    return find_rule(key, [&](const UpdateRule& rule) { return contains(rule.reverse, address); });
}

}  // namespace dns
