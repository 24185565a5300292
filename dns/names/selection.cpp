#include "dns/names/selection.hpp"

#include "dns/names/answer.hpp"
#include "dns/wire/name.hpp"

#include <algorithm>
#include <array>

namespace dns {

namespace {

using agent::catalog::alpn_key;
using agent::catalog::scheme_key;

template <class T>
void keep_lowest(std::optional<T>& lowest, const std::optional<T>& other) {
    if (other) lowest = std::min(lowest.value_or(*other), *other);
}

}  // namespace

Tags tags_of(const std::vector<std::string_view>& tags) {
    Tags folded;
    folded.reserve(tags.size());
    for (const auto& tag : tags) folded.push_back(fold(tag));
    std::ranges::sort(folded);
    folded.erase(std::unique(folded.begin(), folded.end()), folded.end());
    return folded;
}

Candidate::Candidate(const agent::catalog::InstanceView& of)
    : choice{.instance = &of}, port(of.record.port()) {
    if (!of.has_settings()) return;
    const auto meta = of.record.meta();
    const auto read = [&](std::string_view key, auto take) {
        const auto found = meta.find(std::string(key));
        if (found != meta.end() && !take(found->second)) ++faults;
    };
    read(priority_key, agent::catalog::parse_priority);
    read(agent::catalog::none_healthy_key, agent::catalog::parse_none_healthy);
    read(agent::catalog::floor_key, agent::catalog::parse_floor);
    read(ttl_key,
         [this](const auto& text) { return (ttl = agent::catalog::parse_ttl(text)).has_value(); });
    read(agent::catalog::addresses_key, [this](const auto& text) {
        const auto count = agent::catalog::parse_addresses(text);
        if (count) addresses = *count == 0 ? Answer::no_limit : *count;
        return count.has_value();
    });
    read(alpn_key, [this](const auto& text) {
        const auto alpn = agent::catalog::parse_alpn(text);
        if (alpn) binding = {.alpn = *alpn};
        return alpn.has_value();
    });
    read(scheme_key, [this](const auto& text) {
        const auto scheme = agent::catalog::parse_scheme(text);
        if (scheme && !binding) binding.emplace();
        if (scheme) binding->scheme = *scheme;
        return scheme.has_value();
    });
}

const std::optional<Candidate::Ips>& Candidate::ips() const {
    if (ips_) return *ips_;
    const auto texts = agent::catalog::lan_addresses(*choice.instance);
    Ips parsed;
    for (std::size_t i = 0; i < texts.size(); ++i) {
        if (texts[i].empty()) continue;
        const auto ip = parse_host_ip(texts[i]);
        if (!ip) return ips_.emplace();
        parsed[i] = *ip;
    }
    return ips_.emplace(parsed);
}

const std::optional<Target>& Candidate::target(const Grammar& grammar) const {
    if (target_) return *target_;
    return target_.emplace(target_at(grammar, choice.instance->address()));
}

// The nodes of other sites have no names here.
std::optional<Target> Candidate::target_at(const Grammar& grammar, std::string_view address) const {
    if (address == choice.instance->address() && has_short_name_of_node(*choice.instance))
        address = choice.instance->node->record.address;
    return site == nullptr ? find_target(grammar, *choice.instance, address)
                           : find_target(grammar, address);
}

const Tags& Candidate::tags() const {
    return tags_ ? *tags_ : tags_.emplace(tags_of(choice.instance->record.tags()));
}

const Labels& Candidate::browse_key(const Grammar& grammar, const Labels& type) const {
    if (browse_key_.empty())
        browse_key_ = fold(browse_name(grammar, *choice.instance, type).value_or(""));
    return browse_key_;
}

bool is_setting(std::string_view meta_key) {
    constexpr std::array keys{ttl_key,
                              priority_key,
                              agent::catalog::addresses_key,
                              agent::catalog::none_healthy_key,
                              alpn_key,
                              scheme_key};
    return std::find(keys.begin(), keys.end(), meta_key) != keys.end();
}

Selection select(const std::vector<const Candidate*>& candidates,
                 const agent::verdict::Question& question,
                 const agent::catalog::Abroad* abroad,
                 std::size_t vacant) {
    std::vector<agent::verdict::Choice> choices;
    choices.reserve(candidates.size());
    for (const auto* candidate : candidates) choices.push_back(candidate->choice);
    for (std::size_t i = 0; abroad != nullptr && i < choices.size(); ++i) {
        const auto* const site = candidates[i]->site;
        const bool is_as_before = i > 0 && site == candidates[i - 1]->site;
        auto& choice = choices[i];
        if (site != nullptr) choice.site = is_as_before ? choices[i - 1].site : abroad->find(*site);
        choice.standing = choice.site == nullptr ? abroad->home : choice.site->standing;
    }
    agent::verdict::select(choices, question, vacant);
    Selection selection;
    selection.instances.reserve(choices.size());
    for (std::size_t i = 0; i < choices.size(); ++i) {
        const auto& choice = choices[i];
        if (!agent::verdict::is_in(choice.rule)) continue;
        const bool first = agent::verdict::is_first(choice.rule);
        selection.instances.push_back(
            {candidates[i], choice.instance, choice.priority, choice.weight, first});
        if (first && choice.share && question.follows_split() && !selection.draws_address)
            selection.draws_address =
                choice.instance->record.group().value_or(agent::SplitGroup()).draws_address;
        keep_lowest(selection.ttl, candidates[i]->ttl);
        keep_lowest(selection.addresses, candidates[i]->addresses);
        if (choice.site != nullptr && choice.site->state != agent::sites::SiteState::linked)
            selection.is_stale = true;
    }
    return selection;
}

}  // namespace dns
