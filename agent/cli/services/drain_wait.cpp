// Tested by: tests/system/drain_test.py
#include "agent/cli/services/drain_wait.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/drain_request.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds published_within{5};

int complain_of_unpublished(const Console& console,
                            const DrainOptions& options,
                            const DrainedTarget& target) {
    const std::string cause = options.stopping ? "the unit is not stopping" : "the drain has ended";
    return complain(console,
                    "drain",
                    {exit_late,
                     "the drain is not in force, so clients still come: " + cause +
                         ", or the agent of " + target.node +
                         " has yet to publish it. See 'roster status'"});
}

int complain_of_late_drain(const Console& console,
                           const DrainOptions& options,
                           const DrainedTarget& target,
                           std::chrono::milliseconds waited) {
    if (target.is_unpublished) return complain_of_unpublished(console, options, target);
    return complain(console,
                    "drain",
                    {exit_late,
                     "it stays out of service, but after " + net::short_duration(waited) +
                         " clients may still come from: " + format_waits(target)});
}

}  // namespace

std::string format_waits(const DrainedTarget& target) {
    std::string waits;
    for (const auto& one : target.waits) waits += (waits.empty() ? "" : "; ") + one;
    return waits;
}

void excuse_xds_clients(DrainedTarget& target, Clock::duration waited, bool is_time_up) {
    if (!target.has_only_clients || (waited < sinks::xds_client_patience && !is_time_up)) return;
    for (const auto& client : std::exchange(target.waits, {}))
        target.lapsed_clients.push_back(client + ", which has not acknowledged its list");
}

void warn_of_stale_hosts(const Console& console,
                         const DrainOptions& options,
                         const DrainedTarget& target) {
    for (const auto& client : target.lapsed_clients)
        complain(console,
                 options.command,
                 {exit_ok, "warning: calls may still go to the former instances from " + client});
    if (target.stale_hosts.empty()) return;
    complain(console,
             options.command,
             {exit_ok,
              "warning: clients may still come from hosts that cannot update their virtual "
              "addresses: " +
                  join(target.stale_hosts)});
}

SiteWait::SiteWait(const std::optional<DrainedTarget>& in_force) {
    if (in_force && !in_force->asks_sites) caches_expire_ += in_force->ttl;
}

void SiteWait::add_waits(const DrainOptions& options,
                         Clock::time_point give_up,
                         DrainedTarget& to) {
    const auto others = to.waits.size();
    if (to.asks_sites && !is_confirmed_) confirm(options, give_up, to);
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(caches_expire_ - Clock::now());
    if (left > to.cached && to.cached.count() == 0)
        to.waits.push_back("DNS caches, for " +
                           net::short_duration(std::chrono::ceil<std::chrono::seconds>(left)));
    to.cached = std::max(to.cached, left);
    if (to.waits.size() > others) to.has_only_clients = false;
}

int SiteWait::conclude(const Console& console, const DrainOptions& options) const {
    if (silent_.empty()) return exit_ok;
    const auto text = "clients may still come from sites that are stale or lost: " + join(silent_);
    if (options.is_site)
        return complain(console, "drain", {exit_late, "it stays drained, but " + text});
    return complain(console, options.command, {exit_ok, "warning: " + text});
}

void SiteWait::confirm(const DrainOptions& options, Clock::time_point give_up, DrainedTarget& to) {
    // The response must arrive before systemd ends the unit.
    const auto end = options.end ? std::min(give_up, *options.end - asking_pause) : give_up;
    const auto left = std::chrono::floor<std::chrono::milliseconds>(end - Clock::now());
    const auto path = "/v1/roster/site-confirmation?within=" +
                      std::to_string(std::max(left, asking_pause).count()) + "ms";
    const auto answer = read_object(send_in_time(options, "PUT", path), [&](const JsonReader& in) {
        silent_ = read_texts(in, "Silent");
        return read_texts(in, "Waiting");
    });
    if (const auto* failure = std::get_if<ApiFailure>(&answer))
        return to.waits.push_back("other sites, which cannot be asked: " + failure->message);
    for (const auto& site : std::get<0>(answer))
        to.waits.push_back("site " + site + ", which has not confirmed the " + options.command);
    is_confirmed_ = std::get<0>(answer).empty();
    if (is_confirmed_)
        caches_expire_ = Clock::now() + to.ttl;
    else if (!silent_.empty())
        to.waits.push_back("sites that are stale or lost: " + join(silent_));
}

int wait_until_published(const Console& console, const DrainOptions& options) {
    constexpr int forbidden = 403;  // The question needs more rights than the drain.
    auto timed = options;
    timed.end =
        std::min(Clock::now() + published_within, options.end.value_or(Clock::time_point::max()));
    for (;;) {
        const auto answer = ask_about_target(timed, "GET", drain_path(options));
        const auto* failure = std::get_if<ApiFailure>(&answer);
        const auto* target = std::get_if<DrainedTarget>(&answer);
        if (target != nullptr && !target->is_unpublished && !target->is_core_away) {
            warn_of_stale_hosts(console, options, *target);
            return exit_ok;
        }
        if (failure != nullptr && failure->status == forbidden)
            return complain(console,
                            "drain",
                            {exit_ok, "warning: cannot confirm the drain: " + failure->message});
        if (Clock::now() + asking_pause >= *timed.end) {
            if (target != nullptr && target->is_unpublished)
                return complain_of_unpublished(console, options, *target);
            const auto why =
                failure != nullptr ? failure->message : "the agent has no connection to the core";
            return complain(
                console,
                "drain",
                {exit_late, "the drain was accepted, but is not confirmed yet: " + why});
        }
        pause_for(asking_pause);
    }
}

int wait_for_clients(const Console& console,
                     const DrainOptions& options,
                     const std::optional<DrainedTarget>& site,
                     bool* has_lapsed_clients) {
    const auto begin = Clock::now();
    const auto wait = net::parse_duration(options.wait);
    auto give_up = begin + wait.value_or(drain_wait_default);
    SiteWait sites(site);
    for (;;) {
        auto answer = site ? *site : ask_about_target(options, "GET", drain_path(options));
        if (const auto* failure = std::get_if<ApiFailure>(&answer))
            return complain(console, "drain", *failure);
        auto& target = std::get<DrainedTarget>(answer);
        sites.add_waits(options, give_up, target);
        const auto now = Clock::now();
        if (!wait && target.cached.count() > 0)
            give_up = std::max(give_up, now + target.cached + wait_after_caches);
        const bool is_cut = options.end && now + asking_pause >= *options.end;
        excuse_xds_clients(target, now - begin, now >= give_up || is_cut);
        if (target.waits.empty()) {
            if (has_lapsed_clients != nullptr) *has_lapsed_clients = !target.lapsed_clients.empty();
            warn_of_stale_hosts(console, options, target);
            return sites.conclude(console, options);
        }
        const auto until = net::parse_duration(options.until);
        if (until && now >= begin + *until)
            return complain(console,
                            "drain",
                            {exit_late,
                             "the drain ended after " + net::short_duration(*until) +
                                 ", but clients may still come from: " + format_waits(target)});
        if (now >= give_up || is_cut) {
            const auto waited =
                wait && !is_cut ? *wait : std::chrono::floor<std::chrono::seconds>(now - begin);
            return complain_of_late_drain(console, options, target, waited);
        }
        pause_for(asking_pause);
    }
}

}  // namespace agent::cli
