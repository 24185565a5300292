#include "agent/cluster/sites/site.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/cluster/sites/site_name.hpp"
#include "coord/base/encoding.hpp"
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

bool is_short_text(const std::string& text) {
    constexpr std::size_t bytes_max = 255;
    return text == valid_utf8(coord::printable(text), bytes_max);
}

bool is_valid(const ActiveSite& active) {
    constexpr auto at_ms_max = std::int64_t{1} << 52U;
    return is_short_text(active.service) && is_short_text(active.differed) &&
           !check_site_name(active.site).failed() && !check_site_name(active.made_in).failed() &&
           active.at_ms < at_ms_max;
}

}  // namespace

SiteState SiteRecord::state_of(std::string_view service) const {
    if (state == SiteState::linked || !std::ranges::binary_search(exceptions, service))
        return state;
    return state == SiteState::lost ? SiteState::stale : SiteState::lost;
}

bool FailoverRule::allows(std::string_view other) const {
    if (active) return !active->is_moving() && active->site == other;
    return to.empty() || std::ranges::count(to, other) > 0;
}

bool FailoverRule::prefers(std::string_view other, std::string_view own) const {
    const auto home = std::ranges::find(to, own);
    return home != to.end() && std::ranges::find(to, other) < home;
}

const Site* Sites::find(std::string_view name) const {
    const auto found = std::ranges::find(all, fold_case(name), &Site::name);
    return found == all.end() ? nullptr : &*found;
}

const Site* Sites::find_named(std::string_view name) const {
    if (const auto* const site = find(name)) return site;
    const auto has_it = [folded = fold_case(name)](const Site& site) {
        return !folded.empty() && site.record.report && site.record.report->datacenter == folded;
    };
    if (std::ranges::count_if(all, has_it) == 1) return &*std::ranges::find_if(all, has_it);
    return find(with_hyphens(std::string(name)));
}

const Site* Sites::own() const {
    const auto found =
        std::ranges::find_if(all, [](const Site& site) { return site.record.is_own; });
    return found == all.end() ? nullptr : &*found;
}

const FailoverRule* Sites::rule_of(std::string_view service) const {
    if (rules.empty()) return nullptr;
    auto pattern = fold_case(service);
    for (auto kept = pattern.size() + 1;; pattern.erase(--kept).push_back('*')) {
        const auto found = std::ranges::lower_bound(rules, pattern, {}, &FailoverRule::service);
        if (found != rules.end() && found->service == pattern) return &*found;
        if (kept == 0) return nullptr;
    }
}

bool Sites::bars_home(std::string_view service) const {
    const auto* const rule = rule_of(service);
    return rule != nullptr && rule->bars_home();
}

coord::Fallible check_site_name(std::string_view name) {
    if (!is_dns_label(name) || fold_case(name) != name)
        return coord::failure(
            "the name of a site must have at most 63 lower-case letters, digits and inner hyphens");
    if (std::ranges::count(reserved_site_names, name) == 0) return {};
    return coord::failure("a site cannot be named \"" + std::string(name) +
                          "\": DNS names use that word");
}

coord::Fallible check_report(const SiteReport& report) {
    if (report.needs.size() > needs_max || report.choices.size() > exclusive_rules_max ||
        report.partners.size() > exclusive_rules_max)
        return coord::failure("its report is too long");
    const auto are_sites = [](const std::vector<std::string>& names) {
        return names.size() <= sites_max + 1 && std::ranges::all_of(names, is_dns_label);
    };
    const auto are_partners = [&](const auto& one) {
        return is_short_text(one.first) && are_sites(one.second);
    };
    if (!are_sites(report.usable) || !std::ranges::all_of(report.partners, are_partners))
        return coord::failure("its report has a malformed list of sites");
    if (!is_short_text(report.datacenter) || !std::ranges::all_of(report.needs, is_short_text) ||
        !std::ranges::all_of(report.choices, is_valid))
        return coord::failure("its report has a malformed name or time");
    return {};
}

std::string site_path(std::string_view site, std::string_view child) {
    const auto path = std::string(sites_root) + "/" + escape_component(site);
    return child.empty() ? path : path + "/" + std::string(child);
}

std::string rule_path(std::string_view service) {
    return std::string(rules_root) + "/" + escape_component(fold_case(service));
}

std::string ports_path(std::string_view site) {
    return std::string(links_root) + "/" + escape_component(site) + ".ports";
}

std::string dialler_path(std::string_view site) {
    return std::string(links_root) + "/" + escape_component(site) + ".dialler";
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
    if (const auto& active = rule.value->active;
        active && (!is_valid(*active) || active->service != rule.value->service))
        return {std::nullopt, "its active site is malformed"};
    return rule;
}

Parsed<Drain> decode_drain(std::string_view json) { return decode_fields<Drain>(json); }

}  // namespace agent::sites
