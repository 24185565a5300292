#include "agent/discovery/remote/site_watch.hpp"

#include "agent/cluster/sites/site_name.hpp"

#include <algorithm>
#include <cstdlib>

namespace agent::remote {
namespace {

using sites::Ports;
using sites::SiteState;

constexpr std::chrono::seconds round_every{2};
constexpr std::chrono::seconds hopeless_round_every{5};
// No later choice could be stored after one that has the last possible time.
constexpr auto choice_ahead_max_ms = std::chrono::milliseconds(std::chrono::years(100)).count();
constexpr std::int64_t drain_end_error_ms = 2000;  // Frames take their time.

// Each write reaches all agents, and may change the order of the sites.
bool is_large_change(std::int64_t before_ms, std::int64_t now_ms) {
    return std::abs(now_ms - before_ms) > std::max<std::int64_t>(3, before_ms / 5);
}

}  // namespace

// A keeper that never got the complete list was not current. Otherwise links that break at once could
// pass a site from server to server, and it would stay linked.
SiteWatch::SiteWatch(sites::SiteRecord stored,
                     std::string keeper,
                     PortEvidence ports,
                     TimePoint now)
    : record_(std::move(stored)),
      ports_(std::move(ports)),
      why_(record_.why),
      steady_at_(now + steady_after) {
    if (record_.state == SiteState::linked && record_.is_compared) current_at_ = now;
    if (record_.state == SiteState::lost) failed_rounds_ = failed_rounds_max;
    record_.keeper = std::move(keeper);
    record_.is_compared = false;
}

void SiteWatch::look_at(Conversation& link, std::string_view datacenter, TimePoint now) {
    if (const auto is_draining = link.is_other_draining()) {
        record_.is_draining = *is_draining;
        drain_end_ = link.other_drain_end();
        if (!drain_end_) record_.draining_until_ms = 0;
        record_.report = link.other_report();
        if (auto& report = record_.report;
            report && (report->datacenter == datacenter ||
                       sites::check_site_name(sites::with_hyphens(report->datacenter)).failed()))
            report->datacenter.clear();
    }
    record_.confirmed = std::max(record_.confirmed, link.exporter().confirmed());
    const auto current_at = link.current_at();
    // A link that has just begun says less than the reason for which the last one ended.
    if (current_at && now - *current_at < stale_after / 2)
        why_.clear();
    else if (why_.empty() || now - link.begun() > stale_after)
        why_ = link.explain_lag(now);
    if (!current_at) return;
    current_at_ = std::max(*current_at, current_at_.value_or(*current_at));
    record_.is_compared = true;
    const auto round_trip = link.round_trip();
    if (round_trip && is_large_change(record_.round_trip_ms, round_trip->count()))
        record_.round_trip_ms = static_cast<std::uint32_t>(round_trip->count());
    // The number of them may change with each frame.
    const auto left_out = static_cast<std::uint32_t>(link.receiver().left_out());
    if (now < next_count_ && (left_out == 0) == (record_.left_out == 0)) return;
    next_count_ = now + stale_after;
    record_.left_out = left_out;
    record_.left_out_why = link.receiver().left_out_why();
}

const sites::SiteRecord& SiteWatch::decide(TimePoint now, std::int64_t now_ms) {
    decide_state(now, now_ms);
    ports_.judge(record_);
    if (record_.report)
        std::erase_if(record_.report->choices, [now_ms](const auto& one) {
            return one.at_ms > now_ms + choice_ahead_max_ms;
        });
    auto& until_ms = record_.draining_until_ms;
    if (!drain_end_ && until_ms != 0)
        drain_end_ = now + std::chrono::milliseconds(until_ms - now_ms);
    if (drain_end_) {
        const auto told_ms =
            now_ms +
            std::chrono::duration_cast<std::chrono::milliseconds>(*drain_end_ - now).count();
        if (std::abs(told_ms - until_ms) > drain_end_error_ms) until_ms = told_ms;
    }
    if (record_.state != SiteState::linked && until_ms != 0 && until_ms <= now_ms) {
        record_.is_draining = false;
        until_ms = 0;
        drain_end_.reset();
    }
    return record_;
}

void SiteWatch::decide_state(TimePoint now, std::int64_t now_ms) {
    const bool was_linked = record_.state == SiteState::linked;
    if (current_at_ && now - *current_at_ < stale_after) {
        if (!was_linked) {
            steady_at_ = record_.since_ms == 0 ? now : now + steady_after;
            record_.since_ms = now_ms;
            failed_rounds_ = 0;
        }
        record_.state = SiteState::linked;
        record_.is_steady = record_.is_steady || now >= steady_at_;
        record_.why.clear();
        return;
    }
    if (was_linked) {
        const auto silence = now - current_at_.value_or(now);
        record_.since_ms =
            now_ms - std::chrono::duration_cast<std::chrono::milliseconds>(silence).count();
    }
    const bool is_lost = record_.ports == Ports::accepted && failed_rounds_ >= failed_rounds_max;
    record_.state = is_lost ? SiteState::lost : SiteState::stale;
    record_.is_steady = false;
    record_.why = why_.empty() ? does_not_answer : why_;
}

std::vector<SitePort> SiteWatch::take_due_round(const catalog::RemoteTree::Services& remote,
                                                const sites::Sites& sites,
                                                TimePoint now) {
    const bool is_linked = record_.state == SiteState::linked;
    const bool is_hopeless = (is_linked ? fruitless_rounds_ : failed_rounds_) >= failed_rounds_max;
    const auto pause = is_hopeless ? hopeless_round_every : round_every;
    if (is_testing_ || (is_linked && !has_news_) || (round_at_ && now < *round_at_ + pause))
        return {};
    auto ports = ports_.plan(remote, sites, is_linked);
    round_at_ = now;
    is_testing_ = has_news_ = !ports.empty();
    return ports;
}

// Only a site that is linked is known to be alive while its ports fail.
void SiteWatch::report_round(const std::vector<SitePort>& tested) {
    is_testing_ = false;
    const bool is_linked = record_.state == SiteState::linked;
    const bool is_any_open =
        std::ranges::count(tested, host::PortAnswer::open, &SitePort::answer) > 0;
    fruitless_rounds_ = is_any_open ? 0 : std::min(fruitless_rounds_ + 1, failed_rounds_max);
    if (is_any_open) record_.ports = Ports::accepted;
    const auto has_accepted = ports_.report(tested, is_linked);
    if (!has_accepted) return;
    failed_rounds_ = *has_accepted ? 0 : std::min(failed_rounds_ + 1, failed_rounds_max);
    if (is_linked && record_.ports == Ports::accepted)
        failed_rounds_ = 0;
    else if (is_linked && failed_rounds_ == failed_rounds_max)
        record_.ports = Ports::never;
}

}  // namespace agent::remote
