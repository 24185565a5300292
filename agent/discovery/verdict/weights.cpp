// Tested by: tests/system/split_test.py
#include "agent/discovery/verdict/weights.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace agent::verdict {
namespace {

// The site that would stand in next is a backup of balancers, so its instances need weights too.
bool needs_weight(const Choice& choice) {
    return is_in(choice.rule) || choice.rule == Rule::next_site;
}

bool has_steered(const std::vector<Choice>& choices) {
    return std::ranges::any_of(choices, &catalog::InstanceView::is_steered, &Choice::instance);
}

double warmth_of(const Choice& choice) {
    return choice.instance->record.warm_up_percent().value_or(all_percent) / double{all_percent};
}

struct WeighedGroup {
    std::vector<Choice*> members = {};
    double percent = 0;     // that the split gives it
    double registered = 0;  // the sum of its weights
    double warmed = 0;      // the same after warm-up has lowered them
    double warmth = 0;      // of its warmest instance
    bool is_healthy = false;
    double share = 0;  // see share_out()

    void add(Choice& choice) {
        const double weight = weight_of(*choice.instance);
        members.push_back(&choice);
        registered += weight;
        warmed += weight * warmth_of(choice);
        warmth = std::max(warmth, warmth_of(choice));
        is_healthy = is_healthy || (weight > 0 && choice.instance->is_healthy());
    }
};

// The instances of one priority in one site. They are one group unless a split applies.
struct WeighedTier {
    std::map<std::string, WeighedGroup> groups = {};  // by tag
    bool is_split = false;

    [[nodiscard]] double sum(auto of_group) const {
        double total = 0;
        for (const auto& [tag, group] : groups) total += std::invoke(of_group, group);
        return total;
    }
    [[nodiscard]] bool has(auto is_so) const { return sum(is_so) > 0; }
};

using TierPlace = std::pair<std::uint16_t, std::int8_t>;  // the priority, and the site's place

std::map<TierPlace, WeighedTier> find_tiers(std::vector<Choice>& choices,
                                            const Question& question) {
    std::map<TierPlace, WeighedTier> tiers;
    for (auto& choice : choices) {
        if (!needs_weight(choice)) continue;
        const auto priority = is_in(choice.rule) ? choice.priority : UINT16_MAX;
        auto& tier = tiers[{priority, choice.standing.place}];
        const auto own = question.follows_split() ? choice.instance->record.group() : std::nullopt;
        auto& group = tier.groups[own ? own->tag : ""];
        tier.is_split = tier.is_split || own;
        group.percent = own ? own->percent : all_percent;
        group.add(choice);
    }
    return tiers;
}

// Sets the share of each group, in any unit. A group of which the floor keeps only failing instances
// gets no more than these would get without a split. If all instances of a group warm up, so does its
// share. The largest group is exempt, because a canary would get what that group gives up.
void share_out(WeighedTier& tier) {
    const bool has_healthy = tier.has(&WeighedGroup::is_healthy);
    const auto takes_rest = [&](const auto& group) {
        return group.registered > 0 && group.is_healthy == has_healthy;
    };
    const auto claim = [&](const WeighedGroup& group) {
        return !takes_rest(group) ? 0 : group.percent > 0 ? group.percent : group.registered;
    };
    const auto registered = tier.sum(&WeighedGroup::registered);
    const auto claims = tier.sum(claim);
    if (claims == 0) return;
    const auto kept = [&](const WeighedGroup& group) {
        const auto unsplit = all_percent * group.registered / registered;
        return takes_rest(group) ? 0 : std::min(group.percent, unsplit);
    };
    const auto rest = all_percent - tier.sum(kept);
    for (auto& [tag, group] : tier.groups)
        group.share = kept(group) + (rest * claim(group) / claims);
    std::vector<WeighedGroup*> smaller;
    for (auto& entry : tier.groups) {
        auto& group = entry.second;
        if (tier.has(
                [&](const auto& other) { return &other != &group && other.share >= group.share; }))
            smaller.push_back(&group);
    }
    for (auto* group : smaller) group->share *= group->warmth;
}

using ExactWeights = std::vector<std::pair<Choice*, double>>;

// The tier keeps the sum of its weights, so that a split moves no clients between sites.
void add_exact_weights(WeighedTier& tier, ExactWeights& to) {
    share_out(tier);
    const auto total = tier.sum(&WeighedGroup::warmed);
    const auto shares = tier.sum(&WeighedGroup::share);
    for (const auto& [tag, group] : tier.groups) {
        for (auto* choice : group.members) {
            if (choice->weight == 0) continue;
            const auto in_group = choice->weight * warmth_of(*choice) / group.warmed;
            to.emplace_back(choice, total * group.share / shares * in_group);
        }
    }
}

void scale_weights(const ExactWeights& exact, std::uint16_t weight_max) {
    double heaviest = 0;
    double total = 0;
    for (const auto& [choice, weight] : exact) {
        heaviest = std::max(heaviest, weight);
        total += weight;
    }
    for (const auto& [choice, weight] : exact) {
        const auto scaled = std::max(1L, std::lround(weight / heaviest * weight_max));
        choice->weight = static_cast<std::uint16_t>(scaled);
        if (is_first(choice->rule))
            choice->share = static_cast<float>(all_percent * weight / total);
    }
}

}  // namespace

std::uint16_t weight_of(const catalog::InstanceView& instance) {
    const auto weights = instance.record.weights();
    if (instance.is_failing()) return std::max<std::uint16_t>(weights.warning, 1);
    return instance.health() == Health::warning ? weights.warning : weights.passing;
}

bool leave_out_zero_shares(std::vector<Choice>& choices, const Question& question) {
    if (!question.follows_split() || !has_steered(choices)) return false;
    bool is_split = false;
    for (const auto& [place, tier] : find_tiers(choices, question)) {
        is_split = is_split || tier.is_split;
        const bool has_healthy = tier.has(&WeighedGroup::is_healthy);
        const bool is_served = tier.has([&](const WeighedGroup& group) {
            return group.percent > 0 && group.is_healthy == has_healthy;
        });
        for (const auto& [tag, group] : tier.groups) {
            if (group.percent > 0) continue;
            for (auto* choice : group.members) {
                choice->is_last_resort = !is_served;
                if (is_served)
                    choice->rule = is_in(choice->rule) ? Rule::zero_share : Rule::other_site;
            }
        }
    }
    return is_split;
}

void weigh(std::vector<Choice>& choices, const Question& question) {
    for (auto& choice : choices) choice.weight = weight_of(*choice.instance);
    if (!has_steered(choices)) return;
    const auto is_weighed = [&](const Choice& choice) {
        const auto& record = choice.instance->record;
        return (question.follows_split() && record.group()) ||
               (needs_weight(choice) && record.warm_up_percent());
    };
    if (std::ranges::none_of(choices, is_weighed)) return;
    for (auto& choice : choices) choice.share = 0;
    std::map<std::uint16_t, ExactWeights> by_priority;
    for (auto& [place, tier] : find_tiers(choices, question))
        add_exact_weights(tier, by_priority[place.first]);
    for (const auto& [priority, exact] : by_priority) scale_weights(exact, question.weight_max);
}

Capacity::Capacity(const catalog::Instances& instances) {
    std::pair<std::uint16_t, bool> first(UINT16_MAX, true);
    for (const auto& one : instances)
        if (one.counts_as_capacity())
            first = std::min(first, {one.priority(), one.has_zero_share()});
    has_share_ = !first.second;
}

}  // namespace agent::verdict
