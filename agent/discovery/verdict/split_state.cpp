// Tested by: tests/system/split_test.py
#include "agent/discovery/verdict/split_state.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>

namespace agent::verdict {

std::string name_group(const catalog::Share& share) {
    return share.tag.empty() ? "others" : share.tag;
}

std::string SplitState::describe_last_resort() const {
    const auto group = std::ranges::find_if(groups, &GroupState::is_last_resort);
    if (group == groups.end()) return {};
    return "the group " + name_group(group->share) +
           " has 0 %, but gets clients, because no healthy instance of its priority has a share";
}

SplitState find_split_state(const catalog::Split& split,
                            const catalog::Instances& instances,
                            Question question) {
    SplitState state;
    for (const auto& share : split.shares) state.groups.push_back({share});
    state.groups.push_back({{{}, split.rest()}});
    std::vector<Choice> choices;
    choices.reserve(instances.size());
    for (const auto& instance : instances) choices.push_back({&instance});
    question.zone.clear();
    select(choices, question);
    for (const auto& choice : choices) {
        const auto& instance = *choice.instance;
        const auto tag = find_group(split, instance).tag;
        auto& group = *std::ranges::find_if(
            state.groups, [&](const GroupState& one) { return one.share.tag == tag; });
        ++group.instances;
        if (instance.is_healthy()) ++group.healthy;
        group.real_percent += choice.share.value_or(0);
        if (choice.is_last_resort && is_first(choice.rule)) group.is_last_resort = true;
        if (choice.rule == Rule::zero_share) state.left_out.push_back(&instance);
        const auto has = [&](const auto& share) { return has_tag(instance, share.tag); };
        if (std::ranges::count_if(split.shares, has) > 1) state.with_two_tags.push_back(&instance);
    }
    if (split.rest() == 0 && state.groups.back().instances == 0) state.groups.pop_back();
    return state;
}

}  // namespace agent::verdict
