#pragma once
// Reads the `roster.*` labels that containers and Kubernetes' Services share, and names their faults.
//
// Fed by:  containers/declaration, kubernetes/followed_slices.
// Thread:  any; pure functions.
// Fails:   an error message that names the label.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::sources {

using Labels = std::map<std::string, std::string>;

// Empty if there is no such label.
std::string find_label(const Labels& labels, const std::string& key);

// Also for a key that was probably meant to be `roster.name`.
bool is_roster_label(std::string_view key);

// Returns the words between the separators, without spaces around them. A backslash keeps the
// separator after it.
std::vector<std::string> split_list(std::string_view text, char separator);

// `label roster.port must be a port, found "8o"`
std::string
name_wrong_label(std::string_view key, std::string_view expected, std::string_view found);

// Takes the name, if one is given, the tags, the metadata and `expect`. `others` are the labels that
// the caller reads itself.
std::string read_labels(const Labels& labels,
                        std::vector<std::string_view> others,
                        char tag_separator,
                        ServiceDefinition& service);

// Adds the gravest eight, and one that counts the others. `noun`: "containers".
void add_first_problems(Problems& to, Problems many, std::string_view noun);

}  // namespace agent::sources
