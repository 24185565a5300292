#pragma once
// Selects the tags and the combinations of tags that get a name.
//
// Fed by:  ServiceNames and ServiceRecords, with the tags of all instances of a service.
// Thread:  any; pure except for the counters.
// Holds:   tags are combined only if an instance has all of them. If there are too many sets, the
//          largest ones are left out first.
// Fails:   tags that DNS cannot represent or that exceed a limit are left out and counted.

#include "dns/names/compilation.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

// The two ways to read the labels before <service>.service: as several tags, sorted and distinct;
// and as one tag with dots, which is empty if a label has a dot of its own.
Tags as_set(Tags labels);
std::string as_one_tag(const Tags& labels);
// Whether `all` includes `some`.
bool has_all(const Tags& all, const Tags& some);

// Returns the tags that get a name; null if there are none. `uses`: the instances that have each.
std::shared_ptr<const Tags> choose_tags(const std::map<std::string, int>& uses,
                                        Compilation& compilation);

// Returns the sets of several tags. `singles` are the tags that have a name. `groups` has the
// different sets of tags that instances have.
std::set<Tags> choose_tag_sets(std::string_view service,
                               const Tags& singles,
                               const std::set<Tags>& groups,
                               Compilation& compilation);

}  // namespace dns
