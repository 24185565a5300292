#pragma once
// Returns the text that each group of a regular expression has matched, case-insensitively.
//
// Fed by:  templates of prepared queries.
// Thread:  any; a pure function.

#include <string>
#include <string_view>
#include <vector>

namespace agent {

// The whole match comes first. Returns nothing if there is no match, or if the pattern is not
// valid: see Pattern.
std::vector<std::string> match_groups(const std::string& pattern, std::string_view text);

}  // namespace agent
