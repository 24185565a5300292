#pragma once
// Decides which instances of a service are in an answer, and says why the others are not.
//
// Fed by:  the catalog's views.
// Read by: DNS answers, HTTP lists and `roster services NAME`. They all use this, so they agree.
//          Each handles order and filter expressions itself.
// Thread:  any; pure functions.
// Holds:   the steps have a fixed order: each instance by itself, the fallback, the sites, the
//          priorities, silent hosts, the split, the zone, and the weights. A drained instance is in
//          no answer.

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/verdict/question.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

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
std::string_view format(Rule rule);                                // "chosen", "other zone", …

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

// The instances of one site that a question is about.
struct Offered {
    const catalog::Instances* instances = nullptr;
    const catalog::SitePart* site = nullptr;  // as in Choice, like the next
    catalog::Standing standing = {};
};

// Whether it has the tags, and needs no fallback. Only such instances keep clients in their site.
bool is_healthy_enough(const catalog::InstanceView& instance, const Question& question);
// Decides about an instance by itself, as HTTP lists do. Of the fallbacks, only the floor applies.
Rule judge(const catalog::InstanceView& instance, const Question& question);
// Completes the choices of an HTTP list, which have been judged one by one: applies silence, the split
// and the weights. The clients of such a list choose among priorities and zones by themselves.
void weigh_list(std::vector<Choice>& choices, const Question& question);
// Returns the lists that the question is about: that of this site, then the others in their order.
std::vector<Offered> find_offered(const catalog::ServiceView& service, const catalog::Where& where);
// Appends the instances of these lists in their order.
void add_choices(const catalog::ServiceView& service,
                 const Question& question,
                 std::vector<Choice>& choices);
// Returns how many instances with these tags the zone has lost lately: see catalog::Vacancy.
std::size_t count_vacant(const catalog::ServiceView& service,
                         const std::string& zone,
                         const std::vector<std::string>& tags);
// Decides about each of `choices`, which belong to one service. `vacant`: see count_vacant().
void select(std::vector<Choice>& choices, const Question& question, std::size_t vacant = 0);
// Decides about every instance that add_choices() appends.
std::vector<Choice> select(const catalog::ServiceView& service, const Question& question);

}  // namespace agent::verdict
