#include "agent/discovery/checks/flap_book.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/unreached.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

namespace agent::checks {
namespace {

std::string describe_series(const FlapBook::Series& series) {
    const auto span = std::chrono::ceil<std::chrono::seconds>(series.last_at - series.first_at);
    return fmt::format("{} is flapping: {} failures in {}, the latest: {}",
                       series.last.id.empty() ? "the host" : series.last.id,
                       series.count,
                       net::short_duration(span),
                       series.last.why);
}

bool is_said_to_flap(const catalog::InstanceView& instance) {
    return instance.node &&
           std::ranges::any_of(instance.node->record.problems, [&](const Problem& problem) {
               return problem.name == is_flapping &&
                      (problem.about.empty() || problem.about == instance.record.id());
           });
}

bool is_said_unreachable(const catalog::InstanceView& instance,
                         const gate::UnreachedByClient& unreached) {
    for (const auto& [client, reports] : unreached)
        for (const auto& report : reports)
            if (report.host == instance.record.node() && report.is_about(instance.record.service()))
                return true;
    return false;
}

}  // namespace

void FlapBook::note(Failure failure, Time now) {
    const auto known = series_.find(failure.id);
    const bool is_known = known != series_.end();
    if (!is_known && series_.size() >= series_max) return;
    // An instance that is out cannot fail again. But a program may end before it has ever served.
    if (!failure.did_serve && !failure.is_end) {
        // A port closes before the exit code is known.
        if (failure.is_crash && is_known && known->second.last.service == failure.service) {
            known->second.last.why = std::move(failure.why);
            known->second.is_text_outdated = true;
        }
        return;
    }
    auto& series = series_[failure.id];
    if (!is_known || series.last.service != failure.service) {
        series = {};
        series.first_at = now;
    }
    // One outage may fail the check of a role first, and then another one.
    const bool goes_on = !failure.did_serve || (series.last.is_of_role && !failure.is_of_role);
    const bool is_counted =
        series.count > 0 && goes_on && series.last.registered_ms == failure.registered_ms;
    series.last = std::move(failure);
    series.is_text_outdated = true;
    if (is_counted) return;
    series.last_at = now;
    const auto& last = series.last;
    if (++series.count < flaps_from || last.is_reported || last.is_of_role || last.id.empty())
        return;
    series.time_out = std::min(
        std::max<std::chrono::milliseconds>(2 * series.time_out, first_time_out), time_out_max_);
    series.out_until = now + series.time_out;
}

void FlapBook::pass_time(Time now) {
    std::erase_if(series_, [now](const auto& one) {
        return now >= std::max(one.second.last_at, one.second.out_until) + calm;
    });
    for (auto& [id, series] : series_) {
        if (series.count < flaps_from) continue;
        const bool is_due = series.is_text_outdated && now >= series.text_at + text_lasts;
        if (!series.text.empty() && !is_due) continue;
        series.text = describe_series(series);
        series.text_at = now;
        series.is_text_outdated = false;
    }
}

bool has_stand_in(const catalog::ServiceView& service,
                  const InstanceRecord& flapping,
                  const gate::UnreachedByClient& unreached) {
    return std::ranges::any_of(service.instances, [&](const catalog::InstanceView& other) {
        const bool serves = other.state() == catalog::State::passing;
        const bool is_itself =
            other.record.node() == flapping.node && other.record.id() == flapping.service.id;
        return serves && !is_itself && !is_said_to_flap(other) &&
               std::ranges::all_of(flapping.service.tags,
                                   [&](const auto& tag) { return catalog::has_tag(other, tag); }) &&
               !is_said_unreachable(other, unreached);
    });
}

}  // namespace agent::checks
