#pragma once
// Decides which unhealthy instances an answer takes when too few healthy ones are left.
//
// Fed by:  select(); AnsweredEndpoints, with each change of a service.
// Thread:  any; pure.

#include "agent/discovery/verdict/question.hpp"

#include <cstddef>
#include <cstdint>

namespace agent::verdict {

// The rule that brings an instance into an answer, from the first choice to the last resort.
enum class Fallback : std::uint8_t {
    none,          // it is healthy enough for the question
    floor,         // the floor keeps it, together with the healthy ones
    flapping,      // it is only kept out for flapping; its agent needs the core to take it back
    none_healthy,  // only dns-none-healthy = "all" takes it
    never,         // it is drained, or lacks a tag
};

Fallback fallback_of(const catalog::InstanceView& instance, const Question& question);

// Counts the instances of a service, to find the last fallback that its answer needs. The answer has
// every instance whose own fallback is not later than that one.
class FallbackCount {
public:
    // `by`: 1 adds the instance, and -1 removes it.
    void add(const catalog::InstanceView& instance, const Question& question, int by = 1);
    [[nodiscard]] Fallback last_needed() const;

private:
    std::ptrdiff_t answered_ = 0;  // healthy or kept
    std::ptrdiff_t flapping_ = 0;
    std::ptrdiff_t failing_open_ = 0;
};

}  // namespace agent::verdict
