#include "agent/discovery/gate/waiters.hpp"

#include "agent/base/model/shell_word.hpp"

namespace agent::gate {

void Waiters::note(const Permit& wanted, const Verdict& verdict, Time now) {
    std::erase_if(waiters_, [&](const auto& one) {
        return one.second.has_left(now) || (verdict.may_go() && one.first == wanted.holder);
    });
    if (verdict.may_go() || (waiters_.size() >= waiters_max && !waiters_.contains(wanted.holder)))
        return;
    auto& waiter = waiters_.try_emplace(wanted.holder, Waiter{now}).first->second;
    waiter.last = now;
    waiter.failed_service.clear();
    waiter.work = describe(wanted);
    if (waiter.why != verdict.why) waiter.why_since = now;
    waiter.why = verdict.why;
}

void Waiters::note_failure(const Permit& wanted, const std::string& why, Time now) {
    note(wanted, {Answer::wait, why}, now);
    if (const auto found = waiters_.find(wanted.holder); found != waiters_.end())
        found->second.failed_service = wanted.instances.at(0).service;
}

Problems Waiters::problems(Time now) const {
    Problems all;
    for (const auto& [holder, waiter] : waiters_) {
        if (waiter.has_left(now)) continue;
        if (const auto& service = waiter.failed_service; !service.empty()) {
            all.push_back({.name = "restart_failed",
                           .text = waiter.work + " has failed: " + waiter.why,
                           .about = holder,
                           .service = service,
                           .next = "roster services " + shell_argument(service)});
            continue;
        }
        if (waiter.last - waiter.first < shown_after) continue;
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
