#include "agent/cluster/sites/site.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>

namespace agent::sites {
namespace {

// Labels that have a meaning of their own where DNS has the name of a site.
constexpr std::array<std::string_view, 12> reserved_site_names{any_site,
                                                               all_sites,
                                                               "service",
                                                               "node",
                                                               "addr",
                                                               "ns",
                                                               "query",
                                                               "virtual",
                                                               "one",
                                                               "dc",
                                                               "peer",
                                                               "local"};

}  // namespace

const Site* Sites::find(std::string_view name) const {
    const auto found = std::ranges::find(all, fold_case(name), &Site::name);
    return found == all.end() ? nullptr : &*found;
}

const Site* Sites::own() const {
    const auto found =
        std::ranges::find_if(all, [](const Site& site) { return site.record.is_own; });
    return found == all.end() ? nullptr : &*found;
}

const FailoverRule* Sites::rule_of(std::string_view service) const {
    const auto name = fold_case(service);
    const FailoverRule* longest = nullptr;
    for (const auto& rule : rules) {
        const std::string_view pattern = rule.service;
        if (pattern == name) return &rule;
        if (!pattern.ends_with('*') || !name.starts_with(pattern.substr(0, pattern.size() - 1)))
            continue;
        if (longest == nullptr || longest->service.size() < pattern.size()) longest = &rule;
    }
    return longest;
}

coord::Fallible check_site_name(std::string_view name) {
    if (!is_dns_label(name) || fold_case(name) != name)
        return coord::failure(
            "the name of a site has up to 63 lower-case letters, digits and inner hyphens");
    if (std::ranges::count(reserved_site_names, name) == 0) return {};
    return coord::failure("a site cannot be named \"" + std::string(name) +
                          "\": DNS names use that word");
}

std::string site_path(std::string_view site, std::string_view child) {
    const auto path = std::string(sites_root) + "/" + escape_component(site);
    return child.empty() ? path : path + "/" + std::string(child);
}

std::string rule_path(std::string_view service) {
    return std::string(rules_root) + "/" + escape_component(fold_case(service));
}

std::string encode(const SiteRecord& record) {
    return boost::json::serialize(fields_json(record, &Keys::znode));
}

std::string encode(const FailoverRule& rule) {
    return boost::json::serialize(fields_json(rule, &Keys::znode));
}

std::string encode_drain(const Drain& drain) {
    return boost::json::serialize(fields_json(drain, &Keys::znode));
}

Parsed<SiteRecord> decode_site(std::string_view json) { return decode_fields<SiteRecord>(json); }

Parsed<FailoverRule> decode_rule(std::string_view service, std::string_view json) {
    auto rule = decode_fields<FailoverRule>(json);
    if (!rule.value) return rule;
    if (rule.value->min == 0) return {std::nullopt, "min is 0"};
    if (rule.value->to.size() > sites_max + 1) return {std::nullopt, "it lists too many sites"};
    rule.value->service = fold_case(service);
    return rule;
}

Parsed<Drain> decode_drain(std::string_view json) { return decode_fields<Drain>(json); }

}  // namespace agent::sites
