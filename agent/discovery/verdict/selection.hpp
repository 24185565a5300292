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
#include "agent/discovery/verdict/choice.hpp"
#include "agent/discovery/verdict/question.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace agent::verdict {

std::string_view format(Rule rule);  // "chosen", "other zone", …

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
