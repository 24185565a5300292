#include "agent/status/alerts/open_alerts.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::alerts {
namespace {

using bulletins::Alert;
using overview::Level;
using overview::Line;
using overview::Subject;
using std::chrono::seconds;

constexpr seconds gathered_for{1};       // Problems that begin together are told together.
constexpr seconds diagnosed_in{4};       // Findings::patience, and the way of the bulletin
constexpr seconds checked_in{10};        // after planned work, at the default interval
constexpr seconds back_within{2};        // or else it has ended
constexpr seconds reported_in{15};       // by an agent that has restarted
constexpr seconds source_missed_in{40};  // by such an agent, whose first requests must time out
constexpr seconds one_burst{60};
constexpr std::chrono::milliseconds ends_kept = std::chrono::hours(1);  // if the command fails
constexpr std::size_t cause_bytes_max = 300;

bool is_down(const Line& line) { return line.level == Level::down; }

std::string_view word_of(Subject subject) {
    return words(subject).at(static_cast<std::size_t>(subject));
}

// It stays while the problem does, whatever its worst instance and its cause are.
std::string key_of(const Line& line) {
    // Clients may miss different services of one host.
    if (line.problem == is_not_reached) return fmt::format("host {}: {}", line.about, line.problem);
    auto key = fmt::format("{} {}", word_of(line.subject), line.name);
    // A stale site that is lost has the same problem, only worse.
    if (line.subject == Subject::site) return line.about.empty() ? key : key + ": " + line.about;
    if (line.problem == is_flapping) return key + ": " + line.problem;
    if (!line.problem.empty())
        return fmt::format("{}: {}{}{}{}",
                           key,
                           line.problem,
                           line.about.empty() ? "" : " ",
                           line.about,
                           line.host.empty() || line.host == line.name ? "" : "@" + line.host);
    if (line.subject == Subject::core) return line.name + ": " + line.why;
    // A host that is here has a check that fails, or a server that is stuck.
    const bool is_ill_host = line.subject == Subject::host && !is_down(line);
    return is_ill_host ? key + ": ill" : key;
}

// No key of a problem is like it.
std::string group_of(Subject subject, bool are_down) {
    return fmt::format("{}s: {}", word_of(subject), are_down ? "down" : "trouble");
}
std::string group_of(const Line& line) { return group_of(line.subject, is_down(line)); }

bool is_summary(const Alert& alert) {
    return alert.key == group_of(Subject::service, alert.is_down) ||
           alert.key == group_of(Subject::host, alert.is_down) ||
           alert.key == group_of(Subject::core, alert.is_down) ||
           alert.key == group_of(Subject::site, alert.is_down);
}

// How long a host's problem may be absent before it counts as ended.
seconds patience_with(std::string_view kind) {
    return kind.ends_with("_away") ? source_missed_in : reported_in;
}

std::string kind_of(const Line& line) {
    if (line.subject == Subject::service && line.instance.empty() && line.problem.empty())
        return is_down(line) ? "missing" : "too_few";
    if (line.finding)
        return std::string(words(*line.finding).at(static_cast<std::size_t>(*line.finding)));
    if (!line.problem.empty()) return line.problem;
    if (line.subject == Subject::core) return "core";
    return line.subject == Subject::host && is_down(line) ? "host_unreachable" : "check_failed";
}

Alert alert_of(const Line& line) {
    const bool is_service = line.subject == Subject::service;
    const auto cause = (line.subject == Subject::site ? "site " + line.name + ": " : "") + line.why;
    Alert alert{.id = key_of(line),
                .kind = kind_of(line),
                .service = is_service ? line.name : "",
                .instance = line.instance,
                .host = line.host,
                .since_ms = line.since_ms,
                .cause = valid_utf8(cause, cause_bytes_max),
                .evidence = line.evidence,
                .is_down = is_down(line),
                .key = key_of(line)};
    // The ids that findings have.
    if (is_service && !line.instance.empty())
        alert.id = line.name + "/" + instance_name(line.instance, line.host);
    else if (line.subject == Subject::host && (line.finding || is_down(line)))
        alert.id = line.name;
    return alert;
}

Alert summary_of(const std::vector<const Line*>& lines) {
    constexpr std::size_t named_max = 3;
    const auto& first = *lines.front();
    std::vector<std::string_view> names;
    for (const auto* line : lines)
        if (names.size() < named_max) names.emplace_back(line->name);
    const auto cause = fmt::format("{} problems, see 'roster status': {}{}; the first: {}",
                                   lines.size(),
                                   fmt::join(names, ", "),
                                   lines.size() > named_max ? " and others" : "",
                                   first.why);
    return {.id = group_of(first),
            .kind = kind_of(first),
            .since_ms = first.since_ms,
            .cause = valid_utf8(cause, cause_bytes_max),
            .is_down = is_down(first),
            .key = group_of(first)};
}

// Whether a host's agent reports it, so that a restart of that agent interrupts it.
bool is_of_running_host(const Line& line) {
    return (!line.problem.empty() && !line.host.empty()) ||
           (line.subject == Subject::host && !is_down(line));
}

}  // namespace

OpenAlerts::OpenAlerts(const std::vector<Alert>& alerts,
                       const std::vector<bulletins::Finding>& findings,
                       const overview::Overview& overview,
                       Moment at)
    : reviewed_(at.now) {
    for (const auto& alert : alerts) open_.push_back({alert, {}});
    for (const auto& finding : findings)
        if (finding.told != 0) adopt(finding, overview);
    for (auto& [alert, keys, opened, ended] : open_) {
        opened = at.now - one_burst;
        if (is_summary(alert) || alert.ended_ms != 0) continue;
        keys = {alert.key};
        // The last master may be restarting, and report its own problems again.
        const bool is_condition = !alert.is_down && alert.key.find(": ") != std::string::npos;
        auto& problem = problems_[alert.key];
        problem.kept_until = at.now + (is_condition ? patience_with(alert.kind) : back_within);
        problem.down_until = at.now + back_within;
    }
    fill_summaries(overview);
}

void OpenAlerts::adopt(const bulletins::Finding& finding, const overview::Overview& overview) {
    const auto has_its_id = [&](const Open& one) { return one.alert.id == finding.id; };
    if (std::any_of(open_.begin(), open_.end(), has_its_id)) return;
    auto alert = alert_of({.name = {},
                           .instance = finding.instance,
                           .host = finding.host,
                           .why = finding.cause,
                           .finding = finding.kind,
                           .since_ms = finding.since_ms});
    alert.id = finding.id;
    alert.service = finding.service;
    alert.hosts = finding.hosts;
    alert.ended_ms = finding.ended_ms;
    alert.is_told = true;
    const auto line = std::find_if(overview.wrong.begin(), overview.wrong.end(), [&](auto& one) {
        if (one.subject == Subject::service)
            return catalog::is_same_name(one.name, finding.service);
        return finding.service.empty() && one.name == finding.host;
    });
    if (line != overview.wrong.end()) {
        alert.key = key_of(*line);
        alert.is_down = is_down(*line);
    } else if (finding.service.empty() && finding.host.empty()) {
        alert.key = group_of(Subject::host, true);
        alert.is_down = true;
    }
    open_.push_back({std::move(alert), {}});
}

// A bulletin has no room for the problems of a summary. They are the oldest of its group.
void OpenAlerts::fill_summaries(const overview::Overview& overview) {
    for (const auto& line : overview.wrong) {
        const auto key = key_of(line);
        if (is_covered(key, line)) continue;
        const auto group = group_of(line);
        const auto summary = std::find_if(open_.begin(), open_.end(), [&](const Open& one) {
            return one.alert.key == group && one.alert.ended_ms == 0 &&
                   one.keys.size() < one.alert.hosts;
        });
        if (summary != open_.end()) summary->keys.insert(key);
    }
}

void OpenAlerts::review(const overview::Overview& overview,
                        std::chrono::milliseconds after,
                        Moment at) {
    const auto wrong = note(overview, at.now);
    close_ended(at);
    std::map<std::string, Lines> due;  // by group
    for (const auto& [key, line] : wrong) {
        const auto& problem = problems_.at(key);
        const bool has_patient =
            line->problem.empty() && (!line->instance.empty() || line->subject == Subject::host);
        Duration least = has_patient && !line->finding ? diagnosed_in : gathered_for;
        if (at.now < problem.planned_until && !line->has_failed_start)
            least = std::max(least, std::min<Duration>(after, checked_in));
        const bool is_urgent =
            line->subject == Subject::service && is_down(*line) && !line->is_under_way;
        const auto lasted = is_down(*line) ? problem.down_for : problem.wrong_for;
        if (lasted >= least && (is_urgent || lasted >= after) && !is_covered(key, *line))
            due[group_of(*line)].push_back(line);
    }
    for (const auto& [group, lines] : due) open(group, lines, at);
    for (auto& [alert, keys, opened, ended] : open_)
        if (is_summary(alert) && !keys.empty())
            alert.hosts = static_cast<std::uint32_t>(keys.size());
}

// Returns the worst line of each problem.
std::map<std::string, const Line*> OpenAlerts::note(const overview::Overview& overview, Time now) {
    const auto passed = now - std::exchange(reviewed_, now);
    const auto keep = [now](Problem& problem, const Line& line) {
        problem.kept_until =
            now + (is_of_running_host(line) ? patience_with(line.problem) : back_within);
        // A service that has gone down by flapping will do so again.
        const bool stays_down = line.problem == is_flapping && problem.down_for >= gathered_for;
        if (is_down(line) || stays_down) problem.down_until = problem.kept_until;
    };
    std::map<std::string, const Line*> wrong;
    for (const auto& line : overview.wrong) wrong.try_emplace(key_of(line), &line);
    for (const auto& [key, line] : wrong) {
        auto& problem = problems_[key];
        // It has lasted only since a review that has seen it.
        if (problem.wrong_at == now - passed) problem.wrong_for += passed;
        if (problem.down_at == now - passed && is_down(*line)) problem.down_for += passed;
        problem.wrong_at = now;
        if (is_down(*line)) problem.down_at = now;
        keep(problem, *line);
    }
    // A restart of what is broken is not the end yet.
    for (const auto& line : overview.on_purpose) {
        if (line.subject != Subject::service || !(line.is_under_way || is_down(line))) continue;
        auto& problem = problems_[key_of(line)];
        keep(problem, line);
        if (is_down(line)) problem.planned_until = now + checked_in;
    }
    std::erase_if(problems_, [&](const auto& one) { return one.second.kept_until <= now; });
    for (auto& [key, problem] : problems_)
        if (problem.down_until <= now) problem.down_for = {};
    return wrong;
}

void OpenAlerts::close_ended(Moment at) {
    for (auto& one : open_) {
        std::erase_if(one.keys, [&](const std::string& key) {
            const auto problem = problems_.find(key);
            return problem == problems_.end() ||
                   (one.alert.is_down && problem->second.down_until <= at.now);
        });
        if (one.keys.empty() && one.alert.ended_ms == 0) one.alert.ended_ms = at.now_ms;
        if (one.alert.ended_ms != 0) one.ended = std::min(one.ended, at.now);
    }
    std::erase_if(open_, [&](const Open& one) { return one.ended < at.now - ends_kept; });
}

// An alert about some instances does not say that the service is down.
bool OpenAlerts::is_covered(const std::string& key, const Line& line) const {
    return std::any_of(open_.begin(), open_.end(), [&](const Open& one) {
        return one.keys.contains(key) && (one.alert.is_down || !is_down(line));
    });
}

void OpenAlerts::open(const std::string& group, const Lines& lines, Moment at) {
    auto& recent = opened_[group];
    std::erase_if(recent, [&](Time opened) { return at.now - opened >= one_burst; });
    if (recent.size() + lines.size() <= alike_max && open_.size() + lines.size() <= alerts_max) {
        for (const auto* line : lines) add({alert_of(*line), {key_of(*line)}, at.now}, at);
        recent.insert(recent.end(), lines.size(), at.now);
        return;
    }
    const auto newest = std::find_if(open_.rbegin(), open_.rend(), [&](const Open& one) {
        return one.alert.key == group && one.alert.ended_ms == 0;
    });
    const bool joins = newest != open_.rend() &&
                       (at.now - newest->opened < one_burst || open_.size() >= 2 * alerts_max);
    if (!joins && open_.size() >= bulletins::bulletin_entries_max) return;  // The command fails.
    if (!joins) add({summary_of(lines), {}, at.now}, at);
    auto& keys = joins ? newest->keys : open_.back().keys;
    for (const auto* line : lines) keys.insert(key_of(*line));
}

void OpenAlerts::add(Open open, Moment at) {
    auto& alert = open.alert;
    const auto has_its_id = [&](const Open& one) { return one.alert.id == alert.id; };
    const auto id = alert.id;
    for (int number = 2; std::any_of(open_.begin(), open_.end(), has_its_id); ++number)
        alert.id = fmt::format("{} #{}", id, number);
    if (alert.since_ms == 0) alert.since_ms = at.now_ms;
    open_.push_back(std::move(open));
}

std::vector<Alert> OpenAlerts::untold() const {
    auto alerts = all();
    std::erase_if(alerts, [](const Alert& one) { return one.is_told && one.ended_ms == 0; });
    for (auto& alert : alerts)
        if (!alert.is_told) alert.ended_ms = 0;
    return alerts;
}

void OpenAlerts::told(const Alert& alert) {
    const auto found = std::find_if(
        open_.begin(), open_.end(), [&](const Open& one) { return one.alert.id == alert.id; });
    if (found == open_.end()) return;
    if (alert.ended_ms == 0)
        found->alert.is_told = true;
    else
        open_.erase(found);
}

std::vector<Alert> OpenAlerts::all() const {
    std::vector<Alert> alerts;
    alerts.reserve(open_.size());
    for (const auto& one : open_) alerts.push_back(one.alert);
    return alerts;
}

}  // namespace agent::alerts
