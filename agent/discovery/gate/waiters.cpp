#include "agent/discovery/gate/waiters.hpp"

namespace agent::gate {

void Waiters::note(const Permit& wanted, const Verdict& verdict, Time now) {
    std::erase_if(waiters_, [&](const auto& one) {
        return one.second.has_left(now) || (verdict.may_go() && one.first == wanted.holder);
    });
    if (verdict.may_go() || (waiters_.size() >= waiters_max && !waiters_.contains(wanted.holder)))
        return;
    auto& waiter = waiters_.try_emplace(wanted.holder, Waiter{now}).first->second;
    waiter.last = now;
    waiter.is_overdue = wanted.work == Work::restart && now - waiter.first >= restart_deadline;
    waiter.work = describe(wanted);
    if (waiter.why != verdict.why) waiter.why_since = now;
    waiter.why = verdict.why;
}

Problems Waiters::problems(Time now) const {
    Problems all;
    for (const auto& [holder, waiter] : waiters_) {
        if (waiter.has_left(now) || waiter.last - waiter.first < shown_after) continue;
        const bool is_named = waiter.last - waiter.why_since >= named_after;
        all.push_back(
            {.name = std::string(waiter.is_overdue ? "restart_overdue" : waits_at_gate),
             .text = waiter.work + (is_named ? " waits: " + waiter.why : " waits for its turn"),
             .severity = waiter.is_overdue ? Severity::problem : Severity::notice,
             .about = holder});
    }
    return all;
}

}  // namespace agent::gate
