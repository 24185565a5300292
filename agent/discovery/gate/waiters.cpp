#include "agent/discovery/gate/waiters.hpp"

namespace agent::gate {

void Waiters::note(const Permit& wanted, const Verdict& verdict, Time now) {
    std::erase_if(waiters_, [&](const auto& one) {
        return now - one.second.last > forgotten_after ||
               (verdict.may_go() && one.first == wanted.holder);
    });
    if (verdict.may_go() || (waiters_.size() >= waiters_max && !waiters_.contains(wanted.holder)))
        return;
    auto& waiter = waiters_.try_emplace(wanted.holder, Waiter{now}).first->second;
    waiter.last = now;
    waiter.work = describe(wanted);
    if (waiter.why != verdict.why) waiter.why_since = now;
    waiter.why = verdict.why;
}

Problems Waiters::notices(Time now) const {
    Problems all;
    for (const auto& [holder, waiter] : waiters_) {
        if (now - waiter.last > forgotten_after || waiter.last - waiter.first < shown_after)
            continue;
        const bool is_named = waiter.last - waiter.why_since >= named_after;
        all.push_back(
            {.name = std::string(waits_at_gate),
             .text = waiter.work + (is_named ? " waits: " + waiter.why : " waits for its turn"),
             .severity = Severity::notice,
             .about = holder});
    }
    return all;
}

}  // namespace agent::gate
