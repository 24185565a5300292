#include "agent/status/overview/site_lines.hpp"

#include "agent/base/model/shell_word.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/failover/exclusive.hpp"
#include "agent/discovery/failover/harm.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

using catalog::AnyCase;
using failover::Cause;

constexpr const char* rule_is_not_shared = "rule_not_shared";

Line site_line(const std::string& site, std::string problem, std::string about, std::string why) {
    return {.subject = Subject::site,
            .name = site,
            .why = std::move(why),
            .next = "roster sites",
            .problem = std::move(problem),
            .about = std::move(about)};
}

Line silence_line(const sites::Site& site) {
    const auto& record = site.record;
    auto line = site_line(site.name, site_is_stale, "", "stale");
    if (record.state == sites::SiteState::lost) {
        line = site_line(site.name, site_is_lost, "", "lost");
        line.level = Level::down;
    } else if (record.since_ms == 0) {
        line = site_line(site.name, "site_never_linked", "", "it has never been linked");
    }
    if (!record.why.empty()) line.why += ": " + record.why;
    line.since_ms = record.since_ms;
    return line;
}

Line drain_line(const sites::Site& site, const sites::Sites& all, bool sees_all_services) {
    auto line = site_line(site.name, "", "", "drained by its own operators");
    line.level = Level::off;
    line.until_ms = site.record.draining_until_ms;
    if (!site.drain) return line;
    line.why = explain_with_author(*site.drain);
    if (line.why.empty()) line.why = "drained";
    const auto harm =
        failover::find_harm_of_own_drain(all, [=](const auto&) { return sees_all_services; });
    if (site.record.is_own && !harm.empty()) line.why += "; but " + harm;
    line.until_ms = site.drain->until_ms;
    line.next = "roster undrain --site" + (site.record.is_own ? "" : " " + site.name);
    return line;
}

Line untested_line(const sites::Site& site, bool sees_all_services) {
    auto line = site_line(site.name,
                          "site_untested",
                          "untested",
                          fmt::format("{} cannot fail over from it, because no port there has ever "
                                      "accepted a connection from this site's servers",
                                      sees_all_services
                                          ? fmt::format("{}", fmt::join(site.record.untested, ", "))
                                          : "some services"));
    if (site.record.state == sites::SiteState::lost) line.next = "roster drain --site " + site.name;
    return line;
}

// The command that leads the name to a site that works. All sites name the same one.
std::string advise_move(const catalog::ServiceView& service, const sites::Sites& sites) {
    if (sites.own() == nullptr)
        return "roster sites failover --unset " + shell_argument(fold_case(service.name));
    for (const auto& site : sites.all)
        if (failover::find_defect(site.name, &service, sites).empty())
            return failover::format_move(fold_case(service.name), site.name);
    return "roster services --site all " + shell_argument(service.name);
}

Line rule_line(Line of_service,
               const char* problem,
               std::string why,
               const sites::ActiveSite& active) {
    of_service.problem = problem;
    of_service.why = std::move(why);
    of_service.next = failover::format_move(active.service, active.site);
    return of_service;
}

// The lines that the services have of their own, by name.
catalog::ByAnyCase<Line> find_own_lines(const std::vector<Line>& lines) {
    catalog::ByAnyCase<Line> found;
    for (const auto& line : lines)
        if (line.subject == Subject::service && line.problem.empty())
            found.emplace(line.name, line);
    return found;
}

std::vector<const sites::Site*> find_other_sites(const sites::FailoverRule& rule,
                                                 const sites::Sites& sites) {
    std::vector<const sites::Site*> found;
    for (const auto& site : sites.all)
        if (!site.record.is_own && (rule.to.empty() || std::ranges::count(rule.to, site.name) > 0))
            found.push_back(&site);
    return found;
}

// A rule without `to` counts on other sites even if the last link was removed.
bool counts_on_other_sites(const sites::FailoverRule& rule, const sites::Sites& sites) {
    return rule.to.empty() || !find_other_sites(rule, sites).empty();
}

// `is_wrong`, `is_planned`: the service has such a line of its own.
std::vector<Line>& list_for_failover(const failover::Failover& failover,
                                     const Line& line,
                                     bool is_wrong,
                                     bool is_planned,
                                     Overview& in) {
    if (failover.cause == Cause::dead) return in.wrong;
    if (failover.cause == Cause::returning) return in.notices;
    if (failover.cause != Cause::too_few) return in.on_purpose;
    if (is_wrong) return in.wrong;
    if (is_planned || line.is_under_way || line.all >= failover.min) return in.on_purpose;
    return line.all == 0 ? in.notices : in.wrong;  // Some services never run here.
}

void describe_failover(const failover::Failover& failover, Line& line) {
    const bool is_dead = failover.cause == Cause::dead;
    const auto* const verb = is_dead               ? "can use only"
                             : failover.is_home_in ? "also runs in"
                                                   : "runs in";
    line.why = fmt::format("{} site{} {}: {}",
                           verb,
                           failover.sites.size() == 1 ? "" : "s",
                           name_sites(failover),
                           explain(failover));
    line.problem = is_dead ? "only_dead_sites" : has_failed_over;
    line.next = "roster sites";
}

}  // namespace

void SiteLines::apply(const catalog::Publication& publication, Now now) {
    const auto before = std::exchange(sites_, publication.sites);
    if (before != sites_) note_moves(now, before != nullptr);
    has_all_services_ = publication.directory == nullptr;
    failovers_.apply(publication);
}

// The time of a choice may lie in the future: it is by another site's clock, and later than all
// earlier choices.
void SiteLines::note_moves(Now now, bool is_news) {
    moves_.forget_unused();
    if (!sites_) return;
    for (const auto& rule : sites_->rules)
        if (rule.active && rule.active->is_moving()) moves_.note(rule.active->at_ms, now, is_news);
}

bool SiteLines::is_stood_in_for(const Line& line) const {
    if (line.subject != Subject::service || line.level != Level::down) return false;
    const auto found = failovers_.all().find(AnyCase{line.name});
    return found != failovers_.all().end() && found->second.cause != Cause::dead;
}

bool SiteLines::judges(std::string_view service) const {
    if (failovers_.all().contains(AnyCase{service})) return true;
    const auto* const rule = sites_ && has_all_services_ ? sites_->rule_of(service) : nullptr;
    return rule != nullptr && !rule->service.ends_with('*') &&
           counts_on_other_sites(*rule, *sites_);
}

void SiteLines::lower_levels(Overview& of) const {
    for (auto& line : of.wrong) {
        if (!is_stood_in_for(line)) continue;
        line.level = Level::few;
        --of.down;
        ++of.few;
    }
}

void SiteLines::excuse_drained(Overview& of) const {
    const auto* const own = sites_ ? sites_->own() : nullptr;
    if (own == nullptr || !own->drain) return;
    for (auto& line : std::exchange(of.wrong, {})) {
        const auto moved = failovers_.all().find(AnyCase{line.name});
        if (line.subject != Subject::service || moved == failovers_.all().end() ||
            moved->second.cause == Cause::dead || moved->second.is_home_in ||
            line.problem == role_is_unclear) {
            of.wrong.push_back(std::move(line));
        } else if (line.problem.empty()) {
            --(line.level == Level::few ? of.few : of.trouble);
            ++of.off;
            line.level = Level::off;
            of.on_purpose.push_back(std::move(line));
        }
    }
}

void SiteLines::add_outage(const sites::ActiveSite& active,
                           Line line,
                           Now now,
                           Overview& to) const {
    constexpr std::chrono::seconds move_lasts{20};  // besides its pause
    const auto service = failovers_.find_whole(active.service);
    if (!service) return;  // Its own lines tell all.
    if (active.is_moving()) {
        auto why = "its name has no answers while it moves to the site " + active.site;
        const auto silent = failover::find_agreement(active, *sites_).unreached;
        const bool is_stuck = !silent.empty() && !active.is_forced;
        if (is_stuck) why += fmt::format(", and the move waits for {}", fmt::join(silent, ", "));
        line = rule_line(std::move(line), "move_unfinished", std::move(why), active);
        const auto began = moves_.find(active.at_ms, now);
        const auto ends = began + std::chrono::milliseconds(active.pause_ms) + move_lasts;
        line.since_ms = now.day_ms_at(began);
        if (!is_stuck && now.steady < ends) line.until_ms = now.day_ms_at(ends);
    } else {
        const auto defect = failover::find_defect(active.site, service.get(), *sites_);
        // A drained site still answers with its own instances.
        if (defect.empty() || (defect == failover::is_drained && !service->abroad->home.is_barred))
            return;
        line.why =
            fmt::format("its exclusive rule names the site {}, which {}", active.site, defect);
        line.problem = "active_site_down";
        const bool lacks_link = sites_->own() != nullptr && sites_->find(active.site) == nullptr;
        line.next = lacks_link ? "roster sites invite" : advise_move(*service, *sites_);
    }
    line.level = Level::down;
    if (line.all == 0) ++to.services;
    if (line.all == 0 || line.serving > 0) ++to.down;  // Otherwise its own line has counted it.
    line.serving = 0;
    auto& list = line.until_ms != 0 ? to.on_purpose : to.wrong;
    list.push_back(std::move(line));
}

// Such a site reports that as wrong itself, unless it cannot: see add_missing_rules().
void SiteLines::add_outsiders(const sites::ActiveSite& active,
                              const Line& line,
                              Overview& to) const {
    const auto service = failovers_.find_whole(active.service);
    for (const auto& name : failover::find_agreement(active, *sites_).without_rule) {
        if (!service || service->abroad->find(name) == nullptr) continue;
        const bool is_old = !sites_->find(name)->record.report;
        auto added = rule_line(line,
                               rule_is_not_shared,
                               fmt::format("the site {} has its own instances, but {}",
                                           name,
                                           is_old ? "it needs release 0.5.0 for the exclusive rule"
                                                  : "lacks the exclusive rule"),
                               active);
        added.about = name;
        added.elsewhere = is_old ? "" : "in " + name + ": " + added.next;
        added.next = "roster sites";
        (is_old ? to.wrong : to.notices).push_back(std::move(added));
    }
}

// A rule that names only this site says that its service of that name is another one.
void SiteLines::add_missing_rules(const FindService& find, Overview& to) const {
    std::set<std::string_view> told;
    for (const auto& site : sites_->all) {
        if (!site.record.report) continue;
        for (const auto& active : site.record.report->choices) {
            const auto* const rule = sites_->rule_of(active.service);
            const bool is_at_odds = rule == nullptr
                                        ? failovers_.is_here(active.service)
                                        : !rule->active && counts_on_other_sites(*rule, *sites_);
            auto line = is_at_odds && told.insert(active.service).second ? find(active.service)
                                                                         : std::nullopt;
            if (line)
                to.wrong.push_back(
                    rule_line(std::move(*line),
                              rule_is_not_shared,
                              "the site " + site.name +
                                  " has an exclusive rule for it, but this site has none",
                              *failover::find_newest(*sites_, active.service)));
        }
    }
}

bool SiteLines::has_exclusive_rule() const {
    return sites_ && std::ranges::any_of(sites_->rules,
                                         [](const auto& rule) { return rule.active.has_value(); });
}

void SiteLines::add_exclusive(const FindService& find, Now now, Overview& to) const {
    if (!sites_) return;
    add_missing_rules(find, to);
    for (const auto& rule : sites_->rules) {
        if (!rule.active) continue;
        const auto line = find(rule.service);
        if (!line) continue;
        const auto& active = *rule.active;
        add_outage(active, *line, now, to);
        add_outsiders(active, *line, to);
        if (active.differed.empty()) continue;
        auto why = fmt::format("the sites disagreed: for a time {}. Look for lost writes, and then "
                               "confirm the choice of {}",
                               active.differed,
                               active.site);
        to.wrong.push_back(rule_line(*line, "sites_differed", std::move(why), active));
    }
}

// A pattern also covers services that no client here uses, so it is left to their own sites.
void SiteLines::add_unanswered(const FindService& find, Overview& to) const {
    if (!sites_ || sites_->rules.empty() || !has_all_services_) return;
    const auto wrong = find_own_lines(to.wrong);
    const auto planned = find_own_lines(to.on_purpose);
    for (const auto& rule : sites_->rules) {
        const AnyCase name{rule.service};
        if (rule.active && failovers_.find_whole(rule.service)) continue;
        if (rule.service.ends_with('*') || failovers_.is_here(rule.service) ||
            failovers_.all().contains(name) || wrong.contains(name) || planned.contains(name))
            continue;
        auto line = find(rule.service);
        if (!line || !counts_on_other_sites(rule, *sites_)) continue;
        const auto others = find_other_sites(rule, *sites_);
        const auto whole = failovers_.find_whole(rule.service);
        const auto has_failed = [&](const sites::Site* site) {
            const auto* const part =
                whole && whole->abroad ? whole->abroad->find(site->name) : nullptr;
            return !site->is_drained() && part != nullptr &&
                   std::ranges::any_of(part->instances, &catalog::InstanceView::is_failing);
        };
        const bool is_drained = std::ranges::any_of(others, &sites::Site::is_drained) &&
                                std::ranges::none_of(others, has_failed);
        line->level = Level::down;
        line->why = "none of the sites in its failover rule has an instance in service";
        line->problem = "no_site_left";
        line->next = "roster services --site all " + shell_argument(rule.service);
        line->is_under_way = true;  // Planned work in other sites is not known here.
        ++to.services;
        ++to.down;
        (is_drained ? to.on_purpose : to.wrong).push_back(std::move(*line));
    }
}

void SiteLines::add_failovers(const FindService& find, std::size_t lines_max, Overview& to) const {
    if (failovers_.all().empty()) return;
    for (auto& line : to.on_purpose)
        if (is_stood_in_for(line)) line.level = Level::off;
    const auto wrong = find_own_lines(to.wrong);
    const auto planned = find_own_lines(to.on_purpose);
    std::map<const std::vector<Line>*, std::size_t> added;
    for (const auto& [service, failover] : failovers_.all()) {
        auto line = find(service);
        if (!line || (failover.is_exclusive && failover.cause == Cause::dead)) continue;
        describe_failover(failover, *line);
        const auto own = wrong.find(AnyCase{service});
        const bool is_planned = planned.contains(AnyCase{service});
        const bool is_wrong = own != wrong.end();
        auto& list = list_for_failover(failover, *line, is_wrong, is_planned, to);
        if (&list == &to.on_purpose) line->level = Level::off;
        if (is_wrong && &list == &to.wrong) line->since_ms = own->second.since_ms;
        if (failover.cause == Cause::dead && !is_wrong && !is_planned) {
            line->level = Level::down;
            ++to.down;
            if (line->all == 0) ++to.services;
        }
        if (added[&list]++ < lines_max) {
            list.push_back(std::move(*line));
            continue;
        }
        ++to.left_out;
        if (&list == &to.wrong) ++to.problems.at(static_cast<std::size_t>(Subject::service));
    }
}

void SiteLines::add_sites(bool sees_all_services, Overview& to) const {
    if (!sites_) return;
    for (const auto& site : sites_->all) {
        const auto& record = site.record;
        if (site.is_drained())
            to.on_purpose.push_back(drain_line(site, *sites_, sees_all_services));
        if (record.is_own) continue;
        ++to.sites;
        if (record.state != sites::SiteState::linked) to.wrong.push_back(silence_line(site));
        if (record.ports == sites::Ports::never)
            to.wrong.push_back(site_line(site.name,
                                         "site_unreachable",
                                         "ports",
                                         "its instances have never accepted a connection from "
                                         "here: check routes and firewalls"));
        if (!record.untested.empty() && !site.drain)
            (record.state == sites::SiteState::lost ? to.wrong : to.soon)
                .push_back(untested_line(site, sees_all_services));
        if (record.left_out == 0) continue;
        auto why = fmt::format("{} of its instances {} left out",
                               record.left_out,
                               record.left_out == 1 ? "is" : "are");
        if (sees_all_services && !record.left_out_why.empty()) why += ": " + record.left_out_why;
        to.wrong.push_back(site_line(site.name, "imports_left_out", "imports", std::move(why)));
    }
    add_rules(sees_all_services, to);
}

// A line for each site that rules name, but that was removed.
void SiteLines::add_rules(bool sees_all_services, Overview& to) const {
    std::set<std::string_view> told;
    for (const auto& rule : sites_->rules) {
        if (rule.active) continue;  // See add_outage().
        for (const auto& site : rule.to) {
            if (sites_->find(site) != nullptr || !told.insert(site).second) continue;
            const auto which = sees_all_services ? "the rule for " + rule.service : "a rule";
            auto& line = to.wrong.emplace_back(site_line(
                site, "site_unknown", "rules", "it was removed, but " + which + " still names it"));
            line.next = "roster sites failover";
        }
    }
}

}  // namespace agent::overview
