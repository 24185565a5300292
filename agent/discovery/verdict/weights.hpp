#pragma once
// Computes the weights of a service's instances: the registered ones, the split, and the warm-up.
//
// Fed by:  select(); HTTP's health lists, whose clients choose by themselves.
// Read by: every output, through Choice::weight. The gate, through Capacity.
// Thread:  any; pure.
// Holds:   each site and each priority is split by itself. A group without a healthy instance gives
//          its share to the others, and a group with 0 % serves only if no other does. Without a
//          split and a warm-up, the weights are the registered ones.

#include "agent/discovery/verdict/choice.hpp"
#include "agent/discovery/verdict/question.hpp"

#include <cstdint>
#include <vector>

namespace agent::verdict {

// The registered weight for the instance's health. One that a fallback takes gets at least 1.
std::uint16_t weight_of(const catalog::InstanceView& instance);

// These two read the rule, the priority and the site of each choice.
// Returns whether a split applies.
bool leave_out_zero_shares(std::vector<Choice>& choices, const Question& question);
void weigh(std::vector<Choice>& choices, const Question& question);

// Tells which instances of a service could take the clients of another. Those with 0 % could not,
// unless they have the clients already.
class Capacity {
public:
    explicit Capacity(const catalog::Instances& instances);

    [[nodiscard]] bool has(const catalog::InstanceView& instance) const {
        return instance.counts_as_capacity() && !is_in_reserve(instance);
    }
    [[nodiscard]] bool is_in_reserve(const catalog::InstanceView& instance) const {
        return has_share_ && instance.has_zero_share();
    }

private:
    bool has_share_ =
        false;  // An instance that counts, and has the first priority, has more than 0 %.
};

}  // namespace agent::verdict
