// Tested by: tests/system/split_test.py
#include "http/consul/weighed_entries.hpp"

#include "agent/discovery/verdict/selection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

namespace http {
namespace {

// Parsing the entry would take ten times as long. Users' text cannot look like this member: its quotes
// are escaped, metadata has no objects, and a tagged address has no member "Passing".
std::string with_weight(std::string_view entry, std::uint16_t weight) {
    constexpr std::string_view key = R"("Weights":)";
    for (auto at = entry.find(key); at != std::string_view::npos; at = entry.find(key, at + 1)) {
        const auto opening = entry.find_first_not_of(' ', at + key.size());
        const auto first = entry.find_first_not_of(" \n", opening + 1);
        if (entry[opening] != '{' || !entry.substr(first).starts_with(R"("Passing")")) continue;
        return fmt::format(R"({0}{{"Passing":{1},"Warning":{1}{2})",
                           entry.substr(0, opening),
                           weight,
                           entry.substr(entry.find('}', first)));
    }
    return std::string(entry);
}

}  // namespace

decltype(ListOrder::replaced) weigh_entries(const ListSections& sections,
                                            const SiteScope& sites,
                                            bool wants_healthy,
                                            bool minds_split) {
    using agent::verdict::Rule;
    const auto needs_others = [wants_healthy](const auto& section) {
        return section->has_steered || (wants_healthy && section->has_silent);
    };
    if (std::ranges::none_of(sections, needs_others)) return {};
    std::vector<agent::verdict::Choice> choices;
    std::vector<std::string_view> entries;
    std::map<std::string_view, std::int8_t> places;  // by site
    for (const auto& section : sections) {
        for (const auto& row : section->rows) {
            if (row.size == 0) continue;
            const auto& instance = *row.item.instance;
            auto& choice = choices.emplace_back(agent::verdict::Choice{&instance});
            if (!wants_healthy) choice.rule = agent::verdict::judge(instance, {});
            const auto next_place = static_cast<std::int8_t>(places.size());
            choice.standing.place =
                places.emplace(sites.site_of(instance), next_place).first->second;
            entries.push_back(section->text_of(row));
        }
    }
    weigh_list(choices,
               {.minds_silence = wants_healthy,
                .minds_split = minds_split,
                .weight_max = agent::verdict::listed_weight_max});
    decltype(ListOrder::replaced) replaced;
    for (std::size_t i = 0; i < choices.size(); ++i) {
        const auto& choice = choices[i];
        if (wants_healthy && !is_in(choice.rule))
            replaced[choice.instance] = {};
        else if (choice.rule == Rule::zero_share)
            replaced[choice.instance] = with_weight(entries[i], 0);
        else if (choice.share && is_in(choice.rule))
            replaced[choice.instance] = with_weight(entries[i], choice.weight);
    }
    return replaced;
}

}  // namespace http
