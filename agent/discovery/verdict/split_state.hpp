#pragma once
// Tells how a split turns out for the instances that its service has now.
//
// Read by: `roster split` and `roster status`.
// Thread:  any; a pure function.

#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace agent::verdict {

struct GroupState {
    catalog::Share share;  // The tag is empty for the instances that have none of the tags.
    std::size_t instances = 0;
    std::size_t healthy = 0;
    double real_percent = 0;  // after the groups without a healthy instance have given up theirs
    bool is_last_resort = false;  // It gets clients although its share is 0 %.
};

struct SplitState {
    std::vector<GroupState> groups = {};  // in the order of the split, and then the others if any
    std::vector<const catalog::InstanceView*> left_out = {};       // because they have 0 %
    std::vector<const catalog::InstanceView*> with_two_tags = {};  // of the split

    // "blue has 0 %, but gets the clients, because …"; empty if no such group does.
    [[nodiscard]] std::string describe_last_resort() const;
};

// The name of a group in messages: its tag, or "others".
std::string name_group(const catalog::Share& share);
// `instances` are those of this site. `question` is that of DNS.
SplitState find_split_state(const catalog::Split& split,
                            const catalog::Instances& instances,
                            Question question);

}  // namespace agent::verdict
