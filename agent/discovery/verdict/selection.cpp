#include "agent/discovery/verdict/selection.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/catalog/site_choice.hpp"
#include "agent/discovery/verdict/fallback.hpp"
#include "agent/discovery/verdict/weights.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <map>

namespace agent::verdict {
namespace {

using catalog::InstanceView;
using catalog::priority_max;
using catalog::Scope;
using catalog::ServiceView;
using catalog::SiteOffer;
using catalog::SiteUse;

bool is_unhealthy(Rule rule) { return rule == Rule::warning || rule == Rule::critical; }

// Takes every instance that is healthy enough, and says why the others are out.
Rule judge_without_fallback(const InstanceView& instance, const Question& question) {
    if (is_healthy_enough(instance, question)) return Rule::chosen;
    if (!has_tags(instance, question)) return Rule::other_tag;
    if (instance.state() == catalog::State::maintenance) return Rule::maintenance;
    if (instance.is_drained()) return Rule::draining;
    return instance.is_healthy() ? Rule::warning : Rule::critical;
}

// Whether enough of the zone's instances are healthy, and at least one. An instance that is drained
// or has vanished leaves its clients to the others, just like one that fails.
bool prefers_zone(std::vector<Choice>& choices, const Question& question, std::size_t vacant) {
    if (question.zone.empty()) return false;
    auto size = vacant;
    std::size_t healthy = 0;
    for (auto& choice : choices) {
        if (choice.site != nullptr || choice.rule == Rule::other_tag) continue;
        if (!choice.is_near) choice.is_near = choice.instance->zone() == question.zone;
        if (!*choice.is_near) continue;
        ++size;
        if (is_in(choice.rule)) ++healthy;
    }
    return healthy > 0 && healthy * 100 >= size * question.zone_healthy_percent_min;
}

// A split comes first, so each of its groups prefers the zone by itself. All instances of a group that
// does not prefer it count as near. Returns whether any group does.
bool prefer_zone_by_group(std::vector<Choice>& choices,
                          const Question& question,
                          std::size_t vacant) {
    std::uint16_t least = UINT16_MAX;
    for (const auto& choice : choices)
        if (is_in(choice.rule)) least = std::min(least, choice.priority);
    std::map<std::string, std::vector<Choice*>> groups;
    for (auto& choice : choices)
        if (choice.site == nullptr)
            groups[choice.instance->record.group().value_or(SplitGroup()).tag].push_back(&choice);
    bool has_preference = false;
    for (const auto& [tag, members] : groups) {
        std::vector<Choice> healthy;
        for (const auto* member : members) {
            if (member->priority > least) continue;
            auto& copy = healthy.emplace_back(*member);
            if (!copy.instance->is_healthy()) copy.rule = Rule::critical;
        }
        if (prefers_zone(healthy, question, vacant))
            has_preference = true;
        else
            for (auto* member : members) member->is_near = true;
    }
    return has_preference;
}

// Adds the unhealthy instances that the answer needs. If only other sites have healthy instances, it
// needs none.
void fall_back(std::vector<Choice>& choices, const Question& question) {
    if (std::ranges::none_of(choices, is_unhealthy, &Choice::rule)) return;
    FallbackCount count;
    bool is_healthy_here = false;
    bool is_healthy_abroad = false;
    for (const auto& choice : choices) {
        if (choice.rule == Rule::other_site || choice.rule == Rule::site_drained) continue;
        count.add(*choice.instance, question);
        if (is_in(choice.rule) && !choice.standing.is_dead)
            (choice.site == nullptr ? is_healthy_here : is_healthy_abroad) = true;
    }
    if (is_healthy_abroad && !is_healthy_here) return;
    const auto last = count.last_needed();
    for (auto& choice : choices)
        if (is_unhealthy(choice.rule) && fallback_of(*choice.instance, question) <= last)
            choice.rule = Rule::chosen;
}

// By the place of each site that is in.
std::map<std::int8_t, std::uint16_t> find_least_priorities(const std::vector<Choice>& choices) {
    std::map<std::int8_t, std::uint16_t> least;
    for (const auto& choice : choices) {
        if (!is_in(choice.rule)) continue;
        auto& of_site = least.try_emplace(choice.standing.place, priority_max).first->second;
        of_site = std::min(of_site, choice.priority);
    }
    return least;
}

// Takes the instances of the sites that are not needed out. Returns whether another site is in.
bool keep_needed_sites(std::vector<Choice>& choices, const Question& question) {
    const bool wants_one =
        std::ranges::any_of(question.tags, is_role);  // Each site may have a primary.
    std::map<std::int8_t, SiteOffer> by_place;
    for (const auto& choice : choices) {
        auto& offer = by_place[choice.standing.place];
        offer.standing = choice.standing;
        if (wants_one) offer.standing.min = 1;
        if (wants_one) offer.standing.is_kept = false;
        if (is_in(choice.rule)) ++offer.healthy;
    }
    const auto least = find_least_priorities(choices);
    std::vector<SiteOffer> offers;
    for (const auto& [place, offer] : by_place) offers.push_back(offer);
    choose_sites(offers, question.where.scope == Scope::all);
    for (const auto& offer : offers) by_place[offer.standing.place] = offer;
    bool is_abroad = false;
    for (auto& choice : choices) {
        if (!is_in(choice.rule)) continue;
        const auto& offer = by_place.at(choice.standing.place);
        if (offer.use <= SiteUse::kept)
            is_abroad = is_abroad || choice.site != nullptr;
        else if (offer.standing.is_drained)
            choice.rule = Rule::site_drained;
        else if (offer.use == SiteUse::next && choice.priority == least.at(choice.standing.place))
            choice.rule = Rule::next_site;
        else
            choice.rule = Rule::other_site;
    }
    return is_abroad;
}

// Each site numbers its priorities by itself. So the first of each site get the same number.
void level_priorities(std::vector<Choice>& choices) {
    const auto least = find_least_priorities(choices);
    std::uint16_t least_of_all = priority_max;
    for (const auto& [place, of_site] : least) least_of_all = std::min(least_of_all, of_site);
    for (auto& choice : choices) {
        if (!is_in(choice.rule)) continue;
        const auto excess = least.at(choice.standing.place) - least_of_all;
        choice.priority = static_cast<std::uint16_t>(choice.priority - excess);
    }
}

// Silence is early evidence. So it never empties an answer, and gives no clients to a stand-by or to a
// group with 0 %. Returns whether it has taken any instance out.
bool leave_out_silent(std::vector<Choice>& choices, const Question& question) {
    const auto is_silent = [](const Choice& one) {
        return one.instance->is_silent() && is_in(one.rule);
    };
    if (std::ranges::none_of(choices, is_silent)) return false;
    const auto rank_of = [&](const Choice& one) {
        return std::pair<unsigned, bool>(
            one.priority, question.follows_split() && one.instance->has_zero_share());
    };
    std::pair least(UINT_MAX, true);  // of those that can take the clients
    for (const auto& choice : choices)
        if (is_in(choice.rule) && !is_silent(choice) && weight_of(*choice.instance) > 0)
            least = std::min(least, rank_of(choice));
    bool has_left_out = false;
    for (auto& choice : choices) {
        if (!is_silent(choice) || rank_of(choice) < least) continue;
        choice.rule = Rule::silent;
        has_left_out = true;
    }
    return has_left_out;
}

// Priority comes before zone: a stand-by also waits for the instances of other zones.
void rank(std::vector<Choice>& choices, bool by_zone) {
    std::uint16_t least = UINT16_MAX;
    std::uint16_t least_rank = UINT16_MAX;
    for (const auto& choice : choices)
        if (is_in(choice.rule)) least = std::min(least, choice.priority);
    for (auto& choice : choices) {
        if (!is_in(choice.rule)) continue;
        const bool is_held = choice.instance->is_held();
        choice.rule = choice.priority != least ? Rule::stand_by
                      : is_held                ? Rule::held
                                               : Rule::chosen;
        if (by_zone) {
            const unsigned here = *choice.is_near ? 1 : 0;
            const unsigned shift = least == 0 ? 1 : 0;  // A priority cannot be negative.
            choice.priority = static_cast<std::uint16_t>(2U * choice.priority + shift - here);
        }
        least_rank = std::min(least_rank, choice.priority);
    }
    for (auto& choice : choices)
        if (is_first(choice.rule) && choice.priority != least_rank) choice.rule = Rule::other_zone;
}

}  // namespace

std::string_view format(Rule rule) {
    constexpr std::array<std::string_view, 14> names{"chosen",
                                                     "held",
                                                     "other zone",
                                                     "stand-by",
                                                     "other tag",
                                                     "warning",
                                                     "critical",
                                                     "maintenance",
                                                     "draining",
                                                     "next site",
                                                     "other site",
                                                     "site drained",
                                                     "silent",
                                                     "split"};
    return names.at(static_cast<std::size_t>(rule));
}

bool is_healthy_enough(const InstanceView& instance, const Question& question) {
    return fallback_of(instance, question) == Fallback::none;
}

Rule judge(const InstanceView& instance, const Question& question) {
    const auto rule = judge_without_fallback(instance, question);
    return is_unhealthy(rule) && instance.is_kept() ? Rule::chosen : rule;
}

void weigh_list(std::vector<Choice>& choices, const Question& question) {
    for (auto& choice : choices) choice.priority = choice.instance->priority();
    if (question.minds_silence) leave_out_silent(choices, question);
    leave_out_zero_shares(choices, question);
    weigh(choices, question);
}

std::size_t count_vacant(const ServiceView& service,
                         const std::string& zone,
                         const std::vector<std::string>& tags) {
    std::size_t count = 0;
    for (const auto& vacancy : service.vacancies) {
        const auto had = [&](const auto& tag) { return vacancy.tags.contains(fold_case(tag)); };
        if (vacancy.zone == zone && std::ranges::all_of(tags, had)) count += vacancy.count;
    }
    return count;
}

void select(std::vector<Choice>& choices, const Question& question, std::size_t vacant) {
    bool has_sites = false;
    for (auto& choice : choices) {
        choice.rule = judge_without_fallback(*choice.instance, question);
        choice.priority = question.minds_meta ? choice.instance->priority() : 1;
        if (choice.standing.is_barred && question.where.scope != Scope::all &&
            choice.rule != Rule::other_tag)
            choice.rule = Rule::other_site;
        if (choice.site == nullptr) continue;
        has_sites = true;
        if (choice.standing.is_drained && is_in(choice.rule)) choice.rule = Rule::site_drained;
    }
    bool by_zone = prefers_zone(choices, question, vacant);
    fall_back(choices, question);
    const bool is_abroad = has_sites && keep_needed_sites(choices, question);
    if (is_abroad) {
        by_zone = false;
        level_priorities(choices);
    }
    if (question.minds_silence && leave_out_silent(choices, question))
        by_zone = by_zone && prefers_zone(choices, question, vacant);
    if (leave_out_zero_shares(choices, question) && !is_abroad)
        by_zone = prefer_zone_by_group(choices, question, vacant);
    rank(choices, by_zone);
    weigh(choices, question);
}

std::vector<Offered> find_offered(const ServiceView& service, const catalog::Where& where) {
    const auto* const abroad = service.abroad.get();
    if (where.scope == Scope::site) {
        const auto* const part = abroad == nullptr ? nullptr : abroad->find(where.site);
        if (part == nullptr) return {};
        return {{&part->instances, part, part->standing}};
    }
    if (abroad == nullptr || where.scope == Scope::home ||
        (where.scope == Scope::plain && !abroad->rule))
        return {{&service.instances}};
    std::vector<Offered> offered{{&service.instances, nullptr, abroad->home}};
    for (const auto& part : abroad->parts) {
        if (part.is_listed || where.scope == Scope::all)
            offered.push_back({&part.instances, &part, part.standing});
    }
    return offered;
}

void add_choices(const ServiceView& service,
                 const Question& question,
                 std::vector<Choice>& choices) {
    for (const auto& [instances, site, standing] : find_offered(service, question.where)) {
        choices.reserve(choices.size() + instances->size());
        for (const auto& instance : *instances)
            choices.push_back({.instance = &instance, .site = site, .standing = standing});
    }
}

std::vector<Choice> select(const ServiceView& service, const Question& question) {
    std::vector<Choice> choices;
    add_choices(service, question, choices);
    select(choices, question, count_vacant(service, question.zone, question.tags));
    return choices;
}

}  // namespace agent::verdict
