#include "agent/discovery/failover/exclusive.hpp"

#include "agent/base/model/shell_word.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::failover {
namespace {

using sites::ActiveSite;

std::string describe_use(const std::string& clients, const std::string& site) {
    return fmt::format("the clients of {} used {}", clients, site);
}

// The sites that have the rule and a link to `via`, but none to this site.
void add_strangers(const sites::Site& via,
                   const std::string& service,
                   const sites::Sites& sites,
                   std::vector<std::string>& to) {
    if (!via.record.report) return;
    const auto partners = via.record.report->partners.find(service);
    if (partners == via.record.report->partners.end()) return;
    for (const auto& name : partners->second)
        if (sites.find(name) == nullptr && std::ranges::count(to, name) == 0) to.push_back(name);
}

}  // namespace

const ActiveSite* find_choice(const sites::Site& of, const std::string& service) {
    if (!of.record.report) return nullptr;
    const auto& choices = of.record.report->choices;
    const auto found = std::ranges::find(choices, service, &ActiveSite::service);
    return found == choices.end() ? nullptr : &*found;
}

bool is_newer(const ActiveSite& one, const ActiveSite& than) {
    const auto key_of = [](const ActiveSite& active) {
        return std::tuple(
            active.at_ms, active.made_in, active.site, !active.is_moving(), active.differed);
    };
    return key_of(one) > key_of(than);
}

const ActiveSite* find_newest(const sites::Sites& sites, const std::string& service) {
    const auto* const rule = sites.rule_of(service);
    const auto* newest = rule != nullptr && rule->active ? &*rule->active : nullptr;
    for (const auto& site : sites.all) {
        const auto* const theirs = find_choice(site, service);
        if (theirs != nullptr && (newest == nullptr || is_newer(*theirs, *newest))) newest = theirs;
    }
    return newest;
}

// The clocks of sites may differ, so a choice is dated after the one that it replaces.
ActiveSite complete_choice(ActiveSite wanted, const sites::Sites& sites) {
    const auto* const before = find_newest(sites, wanted.service);
    if (before != nullptr) wanted.at_ms = std::max(wanted.at_ms, before->at_ms + 1);
    if (before == nullptr || (before->site == wanted.site && !before->is_moving()))
        wanted.pause_ms = 0;
    if (before == nullptr) return wanted;
    // A site that has missed a move and its reversal would notice nothing.
    const auto has_missed_it = [&](const sites::Site& site) {
        const auto* const theirs = find_choice(site, wanted.service);
        return theirs != nullptr && site.record.state != sites::SiteState::linked &&
               is_newer(*before, *theirs) &&
               (theirs->site != before->site || !before->differed.empty());
    };
    if (std::ranges::any_of(sites.all, has_missed_it) && !before->is_moving())
        wanted.differed = before->differed.empty() ? describe_use(before->made_in, before->site)
                                                   : before->differed;
    return wanted;
}

std::optional<ActiveSite> follow_others(const ActiveSite& own, const sites::Sites& sites) {
    const auto* const newest = find_newest(sites, own.service);
    if (newest == nullptr || !is_newer(*newest, own) || sites.own() == nullptr) return std::nullopt;
    auto taken = *newest;
    // This site has missed the first step of the move.
    if (taken.site != own.site && !own.is_moving() && !taken.is_moving() && taken.differed.empty())
        taken.differed = describe_use(sites.own()->name, own.site);
    return taken;
}

sites::FailoverRule make_rule(const ActiveSite& active, const std::string& own) {
    sites::FailoverRule rule{.service = active.service, .to = {active.site}, .active = active};
    if (active.site != own) rule.to.push_back(own);
    return rule;
}

void report_choices(const sites::Sites& sites, sites::SiteReport& report) {
    report.choices.clear();
    report.partners.clear();
    for (const auto& rule : sites.rules) {
        if (!rule.active || report.choices.size() == sites::exclusive_rules_max) continue;
        report.choices.push_back(*rule.active);
        for (const auto& site : sites.all)
            if (find_choice(site, rule.service) != nullptr)
                report.partners[rule.service].push_back(site.name);
    }
    report.usable.clear();
    for (const auto& site : sites.all)
        if (!report.choices.empty() && (site.record.is_own || !site.drain))
            report.usable.push_back(site.name);
}

Agreement find_agreement(const ActiveSite& active, const sites::Sites& sites) {
    Agreement agreement;
    for (const auto& site : sites.all) {
        const auto* const theirs = find_choice(site, active.service);
        if (site.record.is_own) continue;
        add_strangers(site, active.service, sites, agreement.unreached);
        // A silent site may have chosen otherwise since its last report.
        if (site.record.state != sites::SiteState::linked)
            agreement.unreached.push_back(site.name);
        else if (theirs == nullptr)
            agreement.without_rule.push_back(site.name);
        else if (*theirs != active)
            agreement.waiting.push_back(site.name);
    }
    return agreement;
}

bool ignores_exclusive_rules(const NodeRecord& host) { return is_older_than(host, "0.5.0"); }

std::string describe(const ActiveSite& active) {
    return fmt::format("{} {}, as {} in {}{}{}",
                       active.is_moving() ? "moves to" : "runs in",
                       active.site,
                       active.is_forced ? "forced" : "chosen",
                       active.made_in,
                       active.differed.empty() ? "" : ", but for a time ",
                       active.differed);
}

std::string format_move(const std::string& service, const std::string& site) {
    return "roster sites failover --exclusive --to " + site + " " + shell_argument(service);
}

}  // namespace agent::failover
