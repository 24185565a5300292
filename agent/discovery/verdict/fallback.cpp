// Tested by: tests/system/answers_test.py
#include "agent/discovery/verdict/fallback.hpp"

#include <algorithm>
#include <vector>

namespace agent::verdict {
namespace {

Health health_for(const catalog::InstanceView& instance, const Question& question) {
    if (question.ignored_checks.empty()) return instance.health();
    auto health = Health::passing;
    const auto add = [&](const std::vector<Check>& checks) {
        for (const auto& [check, status] : checks)
            if (std::ranges::count(question.ignored_checks, check.id) == 0)
                health = std::max(health, status.health);
    };
    add(instance.record.checks());
    if (instance.node) add(instance.node->record.checks);
    return health;
}

}  // namespace

Fallback fallback_of(const catalog::InstanceView& instance, const Question& question) {
    if (!has_tags(instance, question)) return Fallback::never;
    if (question.worst == Health::critical) return Fallback::none;
    if (instance.is_drained()) return Fallback::never;
    if (health_for(instance, question) <= question.worst) return Fallback::none;
    if (instance.is_kept()) return Fallback::floor;
    return instance.is_only_flapping(question.worst) ? Fallback::flapping : Fallback::none_healthy;
}

void FallbackCount::add(const catalog::InstanceView& instance, const Question& question, int by) {
    const auto fallback = fallback_of(instance, question);
    if (fallback <= Fallback::floor) answered_ += by;
    if (fallback == Fallback::flapping) flapping_ += by;
    if (question.minds_meta && instance.fails_open() && has_tags(instance, question))
        failing_open_ += by;
}

Fallback FallbackCount::last_needed() const {
    if (answered_ > 0) return Fallback::floor;
    if (flapping_ > 0) return Fallback::flapping;
    return failing_open_ > 0 ? Fallback::none_healthy : Fallback::floor;
}

}  // namespace agent::verdict
