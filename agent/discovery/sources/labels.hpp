#pragma once
// Reads the `roster.*` labels that containers and Kubernetes' Services share, and names their faults.
//
// Fed by:  containers/declaration, kubernetes/followed_slices.
// Thread:  any; pure functions.
// Fails:   a message that names the label. It never has the value, which may be a secret.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::sources {

using Labels = std::map<std::string, std::string>;

// The labels that a registered service does without, and why.
class LeftOut {
public:
    void add(std::string why, Severity severity = Severity::problem) {
        reasons_.emplace(severity, std::move(why));
    }
    [[nodiscard]] bool empty() const { return reasons_.empty(); }
    // These two need a reason. The text has the gravest few, and counts the others.
    [[nodiscard]] Severity severity() const { return reasons_.begin()->first; }
    [[nodiscard]] std::string text() const;

private:
    std::set<std::pair<Severity, std::string>> reasons_;
};

// Empty if there is no such label.
std::string find_label(const Labels& labels, const std::string& key);

// Also for a key that was probably meant to be `roster.name`.
bool is_roster_label(std::string_view key);

// Returns the words between the separators, without spaces and quotes around them. A backslash
// keeps the separator after it. The list may stand in brackets, as in JSON.
std::vector<std::string> split_list(std::string_view text, char separator);

// Knows true and false, 1 and 0, yes and no, on and off, in any case.
std::optional<bool> parse_switch(std::string_view text);

// `label roster.port must be a port`
std::string name_wrong_label(std::string_view key, std::string_view expected);

// Adds the value of this label to the metadata, if a service can have it.
void add_meta(std::string_view label,
              std::pair<std::string, std::string> entry,
              ServiceDefinition& service,
              LeftOut& left_out);

// Takes the name, if one is given, the tags, the metadata and `expect`. `others` are the labels that
// the caller reads itself. Returns an error message if the name is wrong.
std::string read_labels(const Labels& labels,
                        std::vector<std::string_view> others,
                        char tag_separator,
                        ServiceDefinition& service,
                        LeftOut& left_out);

// Adds the gravest eight, and one that counts the others. `noun`: "containers".
void add_first_problems(Problems& to, Problems many, std::string_view noun);

}  // namespace agent::sources
