#pragma once
// A check with a tag decides whether its instance has that tag, not whether it is healthy.
//
// Fed by:  Registrations, with each result.
// Read by: Registrations, CheckRunner.
// Thread:  any; pure functions.
// Holds:   such a check is always shown as passing, because Consul's clients and earlier releases
//          judge an instance by the worst of its checks. The first words of its output keep what it
//          has found. Only a result that passes gives the tag: `grep` fails with a warning.

#include "agent/base/model/check.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace agent {

// Returns the status to keep and show for this result.
CheckStatus shown_status(const CheckDefinition& check, CheckStatus result);
// Returns that of a check that has not run.
CheckStatus first_status(const CheckDefinition& check);
// Whether this result changes the health of the check, or gives or takes its tag.
bool would_flip(const Check& check, Health result);
// The last result, and its health alone.
CheckStatus found_status(const Check& check);
Health found_health(const Check& check);

// For the saved catalog, which lacks the tags of checks: whether this status gives that tag.
bool gives_tag(const CheckStatus& status, std::string_view tag);

// Whether exactly one instance of a service should have this tag: primary, master or leader.
bool is_role(std::string_view tag);

// Removes the tags that these checks decide about, and adds those whose checks all pass.
void apply_tag_checks(const std::vector<Check>& checks, std::vector<std::string>& tags);

}  // namespace agent
