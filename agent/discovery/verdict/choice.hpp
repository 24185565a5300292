#pragma once
// The decision about one instance: whether it is in an answer, why, and with which weight.
//
// Thread:  any; values.

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <cstdint>
#include <optional>

namespace agent::verdict {

// Why an instance was chosen or not.
enum class Rule : std::uint8_t {
    chosen,
    held,        // chosen as well, though its host is lost: see Guard
    other_zone,  // only in SRV answers, after the instances of this agent's zone
    stand_by,    // only in SRV answers, after the instances of a lower dns-priority
    // In no answer:
    other_tag,
    warning,
    critical,
    maintenance,
    draining,
    // In no answer, though the instance is healthy:
    next_site,   // its site is the first that would stand in; a backup for balancers
    other_site,  // its site is not needed, or is lost
    site_drained,
    silent,      // its host is silent, and another instance takes its place
    zero_share,  // the split gives its group 0 %, and another group serves
};

constexpr bool is_in(Rule rule) { return rule <= Rule::stand_by; }
constexpr bool is_first(Rule rule) { return rule <= Rule::held; }  // also in A and AAAA answers

struct Choice {
    const catalog::InstanceView* instance = nullptr;
    std::uint16_t priority = 1;        // of SRV; written by select()
    Rule rule = Rule::chosen;          // written by select()
    std::optional<bool> is_near = {};  // it is in Question::zone; if empty, select() finds out
    const catalog::SitePart* site = nullptr;  // null: it is of this site
    catalog::Standing standing = {};          // of its site
    // select() writes these, too:
    bool is_last_resort = false;      // It is in although the split gives its group 0 %.
    std::uint16_t weight = 1;         // among the instances of its priority
    std::optional<float> share = {};  // percent of the new connections, if any instance is steered
};

}  // namespace agent::verdict
