#include "modules/page/common.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>

namespace http::page {
namespace {

using agent::catalog::InstanceView;

std::vector<Trait> traits_of(const InstanceView& instance, bool has_details) {
    std::vector<Trait> traits;
    traits.push_back({"host", "", std::string(instance.record.node())});
    if (!instance.zone().empty()) traits.push_back({"zone", "", std::string(instance.zone())});
    if (!has_details) return traits;
    for (const auto& [key, value] : instance.record.meta()) traits.push_back({"meta", key, value});
    for (const auto tag : instance.record.tags()) traits.push_back({"tag", "", std::string(tag)});
    return traits;
}

bool has_trait(const InstanceView& instance, const Trait& trait) {
    if (trait.kind == "host") return instance.record.node() == trait.value;
    if (trait.kind == "zone") return instance.zone() == trait.value;
    if (trait.kind == "tag") return agent::catalog::has_tag(instance, trait.value);
    const auto meta = instance.record.meta();
    const auto found = meta.find(trait.key);
    return found != meta.end() && found->second == trait.value;
}

}  // namespace

State state_of(const InstanceView& instance) {
    if (instance.is_drained()) return State::drained;
    if (instance.is_held()) return State::held;
    if (!instance.is_healthy() || instance.is_silent()) return State::failing;
    return instance.health() == agent::Health::warning ? State::warning : State::passing;
}

void Census::add(const InstanceView& instance) {
    const auto state = state_of(instance);
    counts_.add(state);
    if (instance.since_ms < from_ms_) steady_.add(state);
    if (state == State::passing) healthy_.push_back(&instance);
    if (state == State::warning) warning_.push_back(&instance);
    if (state == State::failing || state == State::held) failing_.push_back(&instance);
}

Common Census::find_common(Compared compared) const {
    constexpr std::size_t candidates_max = 16;
    const auto& ill = failing_.empty() ? warning_ : failing_;
    Common common{ill.size(), healthy_.size()};
    if (ill.empty() || healthy_.empty()) return common;
    const bool has_details =
        compared == Compared::everything && ill.size() + healthy_.size() <= compared_max;
    auto& traits = common.traits;
    traits = traits_of(*ill.front(), has_details);
    // A single instance differs from the others in many ways. Only its release says something.
    if (ill.size() == 1)
        std::erase_if(traits, [](const Trait& trait) { return trait.key != "version"; });
    std::erase_if(traits, [&](const Trait& trait) {
        return !std::all_of(
            ill.begin(), ill.end(), [&](const auto* one) { return has_trait(*one, trait); });
    });
    if (traits.size() > candidates_max) traits.resize(candidates_max);
    for (auto& trait : traits)
        trait.others = static_cast<std::size_t>(std::count_if(
            healthy_.begin(), healthy_.end(), [&](auto* one) { return has_trait(*one, trait); }));
    std::erase_if(traits, [&](const Trait& trait) { return 2 * trait.others >= healthy_.size(); });
    const auto is_host = [](const Trait& trait) { return trait.kind == "host"; };
    if (std::any_of(traits.begin(), traits.end(), is_host))  // The zone follows from the host.
        std::erase_if(traits, [](const Trait& trait) { return trait.kind == "zone"; });
    std::stable_sort(traits.begin(), traits.end(), [](const Trait& a, const Trait& b) {
        return a.others < b.others;
    });
    if (traits.size() > traits_max) traits.resize(traits_max);
    return common;
}

}  // namespace http::page
