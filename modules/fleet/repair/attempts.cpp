#include "modules/fleet/repair/attempts.hpp"

#include "coord/base/backoff.hpp"

#include <algorithm>
#include <utility>

namespace agent::repair {

Allowance Attempts::ask(Time now, const RepairConfig& budget) {
    if (spent_at_ && now - *spent_at_ < budget.cool_down) return Allowance::spent;
    const bool has_cooled = std::exchange(spent_at_, std::nullopt).has_value();
    if (has_cooled) in_vain_ = 0;
    while (!recent_.empty() && now - recent_.front() >= budget.window) recent_.pop_front();
    const auto used = std::max<std::size_t>(recent_.size(), in_vain_);
    if (used >= budget.attempts_max) {
        spent_at_ = now;
        return Allowance::spent;
    }
    if (recent_.empty()) return Allowance::granted;
    const auto pause = coord::Backoff(budget.pause, budget.pause * (1U << 16U)).after(used - 1);
    return now - recent_.back() < pause ? Allowance::pausing : Allowance::granted;
}

void Attempts::add(Time now, bool has_helped) {
    recent_.push_back(now);
    in_vain_ = has_helped ? 0 : in_vain_ + 1;
}

bool Attempts::matters(Time now, const RepairConfig& budget) const {
    return (spent_at_ && now - *spent_at_ < budget.cool_down) ||
           (!recent_.empty() && now - recent_.back() < budget.window);
}

}  // namespace agent::repair
