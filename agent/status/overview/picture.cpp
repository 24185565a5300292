#include "agent/status/overview/picture.hpp"

#include "agent/base/model/shell_word.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/checks/role_watch.hpp"
#include "agent/discovery/failover/exclusive.hpp"
#include "agent/discovery/gate/waiters.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/discovery/verdict/split_state.hpp"
#include "agent/status/overview/conditions.hpp"
#include "agent/status/overview/core_state.hpp"
#include "agent/status/overview/flapping_lines.hpp"
#include "agent/status/overview/headline.hpp"
#include "agent/status/overview/majority.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <limits>
#include <tuple>
#include <utility>

namespace agent::overview {
namespace {

std::string warn_of_meta(const catalog::InstanceView& instance) {
    return instance.has_settings() ? catalog::warn_of_service_meta(instance.record.meta()) : "";
}

Line line_of(const catalog::NodeView& host, const std::string& condition) {
    return host_line(host.record.name, condition, host.modified_ms);
}

std::vector<Line>& list_for(const Problem& problem, Overview& in) {
    if (problem.name == gate::waits_at_gate) return in.on_purpose;
    if (problem.severity == Severity::problem) return in.wrong;
    return problem.severity == Severity::soon ? in.soon : in.notices;
}

bool may_have_line(const NodeRecord& host) {
    return host.drain || find_worst(host.checks) != nullptr || !problems_of(host).empty();
}

Line line_of(const bulletins::AbsentHost& host) {
    const auto word = std::string(words(host.why).at(static_cast<std::size_t>(host.why)));
    return {.subject = Subject::host,
            .name = host.node,
            .level = Level::down,
            .host = host.node,
            .why = word,
            .since_ms = host.since_ms,
            .next = "roster members"};
}

// For a host that runs without its agent. Returns whether that has become a problem.
bool describe_stop(const bulletins::AbsentHost& host, SteadyTime since, Now now, Line& line) {
    if (now.steady < since + agent_stop_lasts_max) {
        line.until_ms = now.day_ms_at(since + agent_stop_lasts_max);
        return false;
    }
    line.why = "its agent was stopped, so its programs cannot look up services; if that is "
               "intended, run 'roster members forget' for it on a server";
    line.problem = agent_is_stopped;
    line.elsewhere = "on " + host.node + ": systemctl start roster";
    return true;
}

Line line_of(const bulletins::Namesake& other) {
    const auto what =
        other.is_clone
            ? "a clone of this host at " + other.address + " registers nothing"
            : "the agent at " + other.address + " has the same name, and registers nothing";
    auto line =
        host_line(other.node, what + ": 'roster status' there says what to do", other.since_ms);
    line.problem = other.is_clone ? "host_cloned" : name_is_taken;
    line.about = other.address;
    line.next = "roster members";
    return line;
}

int closeness_to_service(const Line& line, const bulletins::Finding& finding) {
    if (!line.problem.empty()) return 0;
    if (finding.service.empty()) return !line.host.empty() && finding.host == line.host ? 1 : 0;
    if (!catalog::is_same_name(finding.service, line.name)) return 0;
    // Instances on several hosts may have the same id. The host is empty if it is hidden.
    const bool is_there = line.host.empty() || finding.host == line.host;
    if (finding.instance == line.instance && is_there) return 3;
    return finding.hosts > 1 ? 2 : 0;
}

// How well a finding fits a line; 0: it is about something else.
int closeness(const Line& line, const bulletins::Finding& finding) {
    const bool is_summary = finding.hosts > 1;
    if (finding.ended_ms != 0 || line.subject == Subject::core || line.subject == Subject::site)
        return 0;
    if (line.subject == Subject::service) return closeness_to_service(line, finding);
    if (!finding.service.empty()) return 0;
    // A host that is here may have several problems, each with its own line.
    if (line.level != Level::down) return line.name == finding.host && line.why == finding.cause;
    if (line.problem == agent_is_stopped) return 0;
    return line.name == finding.host ? 2 : is_summary ? 1 : 0;
}

std::array<std::vector<Line>*, 4> lists_of(Overview& overview) {
    return {&overview.wrong, &overview.on_purpose, &overview.soon, &overview.notices};
}

bool comes_first(const Line& a, const Line& b) {
    return std::tuple(b.level, a.since_ms, a.subject, a.name) <
           std::tuple(a.level, b.since_ms, b.subject, b.name);
}

// Keeps the most urgent lines, in order. Returns the number of the others.
std::size_t keep_first(std::vector<Line>& lines, std::size_t lines_max) {
    const auto more = lines.size() - std::min(lines.size(), lines_max);
    const auto end = lines.end() - static_cast<std::ptrdiff_t>(more);
    std::nth_element(lines.begin(), end, lines.end(), comes_first);
    lines.erase(end, lines.end());
    std::sort(lines.begin(), lines.end(), comes_first);
    return more;
}

}  // namespace

Line service_line(const std::string& name, const ServiceSum& sum) {
    const auto& worst = sum.worst;
    return {.subject = Subject::service,
            .name = name,
            .level = sum.level,
            .serving = sum.serving,
            .all = sum.all,
            .expected = sum.expected,
            .instance = worst.instance,
            .host = worst.host,
            .why = worst.why,
            .since_ms = worst.since_ms,
            .until_ms = worst.until_ms,
            .next = "roster services " + shell_argument(name),
            .is_under_way = sum.is_under_way,
            .has_failed_start = sum.has_failed_start};
}

Line host_line(const std::string& host, const std::string& condition, std::int64_t since_ms) {
    return {.subject = Subject::host,
            .name = host,
            .host = host,
            .why = condition,
            .since_ms = since_ms,
            .next = "roster members " + shell_word(host)};
}

Problems filter_problems(Problems problems, const Reader& reader) {
    std::erase_if(problems, [&](const Problem& problem) {
        return !problem.service.empty() && !sees(reader.sees_service, problem.service);
    });
    for (auto& problem : problems) {
        if (reader.sees_all_services || !problem.service.empty() || is_of_host(problem)) continue;
        problem = {.name = problem.name,
                   .text = problem.name + ": the details need the right to read all services",
                   .severity = problem.severity,
                   .since_ms = problem.since_ms};
    }
    return problems;
}

const Check* find_worst(const std::vector<Check>& checks) {
    const auto worst = std::max_element(checks.begin(), checks.end(), [](auto& a, auto& b) {
        return a.status.health < b.status.health;
    });
    return worst == checks.end() || worst->status.health == Health::passing ? nullptr : &*worst;
}

void Picture::note_departures(const catalog::ServiceView& before,
                              const catalog::ServiceView& after) {
    const auto expected = expected_.find(after.name).number().value_or(0);
    if (after.instances.size() >= std::min<std::size_t>(before.instances.size(), expected)) return;
    for (const auto& one : before.instances) {
        const auto& record = one.record;
        if (!one.node || !one.node->record.drain || departures_.size() == list_max ||
            !after.instances.with_id(record.node(), record.id()).empty())
            continue;
        departures_.push_back({.instance = {.service = after.name, .id = std::string(record.id())},
                               .host = std::string(record.node()),
                               .since = now_.steady});
    }
}

void Picture::apply_home(const catalog::Change<catalog::ServiceView>& change) {
    const auto& name = change.either().name;
    const auto after = narrow(change.after, catalog::Scope::home);
    const auto former = narrow(change.before, catalog::Scope::home);
    if (after == former) return;
    for (const auto& [was, is] : catalog::changed_instances(former.get(), after.get()))
        if (is != nullptr && !warn_of_meta(*is).empty()) misset_.insert(name);
    auto& service = services_[name];
    auto& spellings = service.spellings;
    std::erase_if(spellings, [&](const auto& view) { return view->name == name; });
    if (after && !after->instances.empty())
        spellings.insert(std::ranges::lower_bound(spellings, name, {}, &catalog::ServiceView::name),
                         after);
    if (!spellings.empty()) {
        const auto before = std::exchange(service.view, catalog::unite(spellings));
        if (before) note_departures(*before, *service.view);
        changed_.insert(name);
        given_up_.erase(name);
        if (!before && has_dns_name_ && !has_dns_name_(name)) nameless_.insert(name);
        return;
    }
    const auto held = catalog::instances_of(service.view.get()).held();
    if (!held.empty() && given_up_.size() < MissedServices::wrong_max)
        given_up_[name] = {std::string(held.front().record.node()), now_.steady};
    services_.erase(name);
    noted_.erase(name);
    nameless_.erase(name);
    misset_.erase(name);
    changed_.erase(name);
}

void Picture::apply(const catalog::Publication& publication) {
    pass_time();
    const bool was_connected =
        std::exchange(is_connected_, publication.connected && publication.synced);
    if (is_connected_ != was_connected) connected_at_ = now_.steady;
    sites_.apply(publication, now_);
    splits_ = publication.splits;
    for (const auto& change : publication.services) {
        const auto& name = change.either().name;
        if (name == servers_service) continue;  // The core has its own section.
        apply_home(change);
        const auto home = services_.find(name);
        roles_.apply(
            change, home == services_.end() ? nullptr : home->second.view.get(), question_, now_);
    }
    for (const auto& change : publication.nodes) {
        const auto& name = change.either().record.name;
        const auto& after = change.after;
        hosts_.erase(name);
        noted_hosts_.erase(name);
        followers_.erase(name);
        if (after && !after->record.external) {
            const auto& record = after->record;
            hosts_[name] = after;
            if (may_have_line(record)) noted_hosts_.insert(name);
            if (!record.follows_asked && record.raft_id.empty()) followers_.insert(name);
        }
        if (name != own_.node) unreached_.put(name, after ? after->record.problems : Problems());
    }
    std::erase_if(departures_, [this](const Departure& one) {
        const auto host = hosts_.find(one.host);
        return now_.steady >= one.since + reboot_lasts_max ||
               is_registered(one.host, one.instance) ||
               (host != hosts_.end() && !host->second->record.drain);
    });
}

// The first list after a connection may name hosts that have been absent for long.
void Picture::apply(bulletins::Bulletins bulletins) {
    constexpr std::chrono::seconds catches_up_within{5};
    pass_time();
    bulletins_ = std::move(bulletins);
    const bool is_news = is_connected_ && connected_at_ < now_.steady - catches_up_within;
    absences_.forget_unused();
    for (const auto& host : bulletins_.hosts.absent) absences_.note(host.since_ms, now_, is_news);
}

void Picture::apply(OwnState own) {
    pass_time();
    own_ = std::move(own);
    unreached_.put(own_.node, own_.problems);
}

bool Picture::apply(const expectations::Expectations& expectations) {
    pass_time();
    if (!expected_.apply(expectations)) return false;
    for (const auto& change : expectations.changes)
        if (services_.contains(change.either().service)) changed_.insert(change.either().service);
    return true;
}

void Picture::apply(gate::PlannedWork planned) {
    pass_time();
    roles_.apply(planned_, planned, now_);
    planned_ = std::move(planned);
    changed_.insert(noted_.begin(), noted_.end());
}

// The two clocks are not read at the same instant. That must not make the shown times jitter.
void Picture::pass_time() {
    constexpr std::int64_t jitter_max_ms = 100;
    constexpr std::int64_t noticed_min_ms = 2'000;  // by those who read an age
    const auto now = clock_ ? clock_() : now_;
    now_ = {now.steady, now_.day_ms_at(now.steady)};
    const auto step_ms = std::abs(now.day_ms - now_.day_ms);
    const bool has_stepped = step_ms > jitter_max_ms;
    if (step_ms >= noticed_min_ms && connected_at_) keep_ages();
    if (has_stepped) now_ = now;
    if (now_.steady < deadline_ && !has_stepped) return;
    deadline_ = SteadyTime::max();
    has_passed_deadline_ = true;
    changed_.insert(noted_.begin(), noted_.end());
}

// Records have the time of day from before a step, and their lines must keep their ages.
void Picture::keep_ages() {
    auto overview = draw({}, std::numeric_limits<std::uint32_t>::max());
    shown_.forget_unused();
    for (const auto* list : lists_of(overview))
        for (const auto& line : *list)
            if (line.since_ms != 0) shown_.note(line.since_ms, now_);
}

void Picture::await_deadline(std::int64_t until_ms) {
    constexpr std::chrono::milliseconds wait_max = std::chrono::hours(24);
    if (until_ms <= now_.day_ms) return;
    const std::chrono::milliseconds left(until_ms - now_.day_ms);
    deadline_ = std::min(deadline_, now_.steady + std::min(left, wait_max));
}

bool Picture::take_deadline() {
    pass_time();
    return std::exchange(has_passed_deadline_, false);
}

void Picture::sum_up_changed() {
    for (const auto& name : std::exchange(changed_, {})) {
        auto& service = services_.at(name);
        service.sum =
            overview::sum_up(*service.view, question_, expected_.find(name), planned_, now_);
        await_deadline(service.sum.until_ms);
        if (service.sum.level == Level::well)
            noted_.erase(name);
        else
            noted_.insert(name);
    }
}

void Picture::add_services(const Reader& reader, Overview& to) const {
    to.services = services_.size();
    if (reader.sees_service) {
        to.services = static_cast<std::size_t>(
            std::count_if(services_.begin(), services_.end(), [&](const auto& service) {
                return reader.sees_service(service.first);
            }));
    }
    for (const auto& name : noted_) {
        if (!sees(reader.sees_service, name)) continue;
        const auto& service = services_.find(name)->second;
        const auto& sum = service.sum;
        auto line = service_line(service.view->name, sum);
        if (!sees(reader.sees_host, line.host)) line.host.clear();
        if (sum.level == Level::off) {
            ++to.off;
            if (!sum.worst.is_of_host) to.on_purpose.push_back(std::move(line));
            continue;
        }
        ++(sum.level == Level::down ? to.down : sum.level == Level::few ? to.few : to.trouble);
        to.wrong.push_back(std::move(line));
    }
}

void Picture::add_missed(const Reader& reader, std::size_t lines_max, Overview& to) const {
    // A sink does not need a service to run here if its rule leads to other sites.
    const auto is_wanted = [&](std::string_view name) {
        if (services_.contains(name) || !sees(reader.sees_service, name)) return false;
        const auto& record = expected_.find(name);
        return record.number() || !record.loss.empty() || !sites_.judges(name);
    };
    auto lines = expected_.list(
        is_wanted, [&](auto name) { return sees(reader.sees_host, name); }, lines_max / 2);
    to.problems.at(static_cast<std::size_t>(Subject::service)) += lines.missed - lines.wrong.size();
    to.services += lines.missed;
    to.down += lines.missed;
    to.left_out += lines.left_out;
    for (auto& line : lines.wrong) to.wrong.push_back(std::move(line));
    for (auto& line : lines.notices) to.notices.push_back(std::move(line));
}

// The master may still hold the instances, or not know of their loss yet. Its record comes first.
void Picture::add_given_up(const Reader& reader, Overview& to) {
    constexpr std::chrono::minutes lasts{10};
    std::erase_if(given_up_, [&](const auto& one) {
        return hosts_.contains(one.second.host) || now_.steady >= one.second.since + lasts;
    });
    for (const auto& [name, loss] : given_up_) {
        const auto& record = expected_.find(name);
        if (record.number() || record.is_missed() || sites_.judges(name) ||
            !sees(reader.sees_service, name))
            continue;
        auto line = service_line(name, ServiceSum{.level = Level::down, .expected = 1});
        line.why = "its host was lost, and its instance is no longer kept in the answers";
        line.since_ms = now_.day_ms_at(loss.since);
        if (sees(reader.sees_host, loss.host)) line.host = loss.host;
        to.wrong.push_back(std::move(line));
        ++to.services;
        ++to.down;
        await_deadline(now_.day_ms_at(loss.since + lasts));
    }
}

// An instance that some hosts cannot reach does not count as serving.
std::vector<Line> Picture::find_unreached(const std::string& name, const Reader& reader) const {
    auto lines = unreached_.find(name, reader, own_.node);
    const auto service = services_.find(name);
    if (service == services_.end()) return lines;
    const auto& sum = service->second.sum;
    const auto is_in_service = [&](const Line& line) {
        return std::ranges::any_of(service->second.view->instances.on_node(line.about),
                                   [&](const auto& one) { return is_in(judge(one, question_)); });
    };
    const auto out = static_cast<std::size_t>(std::ranges::count_if(lines, is_in_service));
    for (auto& line : lines) {
        line.serving = sum.serving - std::min(out, sum.serving);
        line.all = sum.all;
    }
    return lines;
}

void Picture::add_unreached(const Reader& reader, Overview& to) const {
    for (const auto& name : unreached_.services()) {
        auto lines = find_unreached(name, reader);
        if (!lines.empty() && services_.contains(name) && !noted_.contains(name)) ++to.trouble;
        for (auto& line : lines) to.wrong.push_back(std::move(line));
    }
}

// A service without a primary counts as down, instead of by the level of its other lines.
void Picture::add_roles(const Reader& reader, Overview& to) const {
    if (roles_.all().empty()) return;
    std::map<std::string, Level, catalog::FoldedOrder> counted;
    for (const auto& line : to.wrong) {
        const bool counts =
            line.problem.empty() || (line.problem == is_not_reached && !noted_.contains(line.name));
        if (line.subject == Subject::service && counts) counted.emplace(line.name, line.level);
    }
    for (const auto& [name, role] : roles_.all()) {
        const auto& service = services_.at(name);
        const auto& sum = service.sum;
        // A service without any instance in service has a line that says so.
        if (sum.serving == 0 || !sees(reader.sees_service, name)) continue;
        auto line = describe_missing(service.view->name, role, sum);
        const auto until_ms =
            excuse_missing(role, sum, planned_.find_service(name, now_.day_ms), now_);
        line.until_ms = until_ms.value_or(0);
        (until_ms ? to.on_purpose : to.wrong).push_back(std::move(line));
        ++to.down;
        if (const auto before = counted.find(name); before != counted.end())
            --(before->second == Level::few ? to.few : to.trouble);
        else if (noted_.contains(name))
            --to.off;
    }
}

void Picture::add_splits(const Reader& reader, Overview& to) const {
    if (!splits_) return;
    for (const auto& [name, split] : *splits_) {
        if (!sees(reader.sees_service, name)) continue;
        Line line{.subject = Subject::service, .name = name, .level = Level::off};
        std::string last_resort;
        if (const auto found = services_.find(name); found != services_.end()) {
            const auto& [spellings, view, sum] = found->second;
            line.name = view->name;
            line.serving = sum.serving;
            line.all = sum.all;
            if (std::ranges::any_of(view->instances, &catalog::InstanceView::has_zero_share)) {
                const auto state = find_split_state(*split, view->instances, question_);
                last_resort = state.describe_last_resort();
                line.serving =
                    sum.serving - std::min<std::size_t>(sum.serving, state.left_out.size());
            }
        }
        line.why = "split by " + split->by + ": " + describe(*split);
        line.since_ms = split->since_ms;
        line.next = "roster split " + shell_argument(line.name);
        to.on_purpose.push_back(line);
        if (last_resort.empty()) continue;
        line.level = Level::trouble;
        line.why = std::move(last_resort);
        line.problem = "zero_share_serves";
        line.since_ms = std::max(line.since_ms, services_.at(name).sum.worst.since_ms);
        to.wrong.push_back(std::move(line));
    }
}

void Picture::add_hosts(const Reader& reader, Overview& to) const {
    if (reader.sees_host) {
        to.hosts = static_cast<std::size_t>(std::ranges::count_if(
            hosts_, [&](const auto& host) { return reader.sees_host(host.first); }));
    } else {
        to.absent = to.unlisted = bulletins_.hosts.more;
        to.hosts = hosts_.size() + to.unlisted;
    }
    for (const auto& name : noted_hosts_) {
        if (!sees(reader.sees_host, name)) continue;
        const auto& host = hosts_.at(name);
        const auto& record = host->record;
        Line line{.subject = Subject::host, .name = name, .host = name};
        if (record.drain) {
            line.level = Level::off;
            line.why = explain_with_author(*record.drain);
            line.until_ms = record.drain->until_ms;
            line.since_ms = host->modified_ms;
            line.next = "roster undrain --node " + shell_word(name);
            to.on_purpose.push_back(std::move(line));
        } else if (const auto* check = find_worst(record.checks)) {
            line.why = verdict::describe(*check);
            line.since_ms = host->modified_ms;
            line.next = "roster members";
            to.wrong.push_back(std::move(line));
        }
        if (name != own_.node)
            add_problems(reader, name, problems_of(record, host->modified_ms), to);
    }
    for (const auto& namesake : bulletins_.hosts.namesakes)
        if (sees(reader.sees_host, namesake.node)) to.wrong.push_back(line_of(namesake));
    for (const auto& absent : bulletins_.hosts.absent) {
        if (!sees(reader.sees_host, absent.node) || hosts_.contains(absent.node)) continue;
        ++to.hosts;
        ++to.absent;
        const bool is_on_purpose = absent.why != bulletins::Absence::lost || absent.is_terminated;
        auto line = line_of(absent);
        if (absent.is_terminated) line.why = "lost, but disposable";
        const auto since = absences_.find(absent.since_ms, now_);
        const bool is_overdue = absent.stays_up && describe_stop(absent, since, now_, line);
        (is_on_purpose && !is_overdue ? to.on_purpose : to.wrong).push_back(std::move(line));
    }
}

// A problem that harms one service stands under the name of that service.
void Picture::add_problems(const Reader& reader,
                           const std::string& host,
                           const Problems& problems,
                           Overview& to) const {
    for (const auto& problem : filter_problems(problems, reader)) {
        if (problem.name == is_not_reached) continue;                     // See add_unreached().
        if (problem.text.starts_with(checks::role_is_missing)) continue;  // See add_roles().
        auto line = host_line(host, problem.text, problem.since_ms);
        if (problem.name == gate::waits_at_gate) line.level = Level::off;
        line.problem = problem.name;
        line.about = problem.about;
        if (!problem.next.empty()) line.next = problem.next;
        if (reader.is_here && !problem.next_here.empty()) line.next = problem.next_here;
        if (!problem.service.empty()) {
            line.subject = Subject::service;
            line.name = problem.service;
            if (const auto found = services_.find(line.name); found != services_.end()) {
                line.serving = found->second.sum.serving;
                line.all = found->second.sum.all;
            }
        }
        list_for(problem, to).push_back(std::move(line));
    }
}

// This agent may be unable to write its problems into the tree.
void Picture::add_own_host(const Reader& reader, Overview& to) const {
    if (sees(reader.sees_host, own_.node)) add_problems(reader, own_.node, own_.problems, to);
}

void Picture::add_nameless(const Reader& reader, Overview& to) const {
    for (const auto& name : nameless_) {
        if (!sees(reader.sees_service, name)) continue;
        const auto& sum = services_.find(name)->second.sum;
        auto line = service_line(name, ServiceSum());
        line.level = Level::trouble;
        line.serving = sum.serving;
        line.all = sum.all;
        line.why = "DNS cannot answer for this name: it needs one label, without dots, of at most "
                   "63 bytes";
        line.problem = "no_dns_name";
        to.notices.push_back(std::move(line));
    }
}

// A service has one line, however many of its instances have such a value.
void Picture::add_ignored_settings(const Reader& reader, Overview& to) {
    for (const auto& name : std::exchange(misset_, {})) {
        const auto& service = services_.at(name);
        for (const auto& instance : service.view->instances) {
            auto why = warn_of_meta(instance);
            if (why.empty()) continue;
            misset_.insert(name);
            if (!sees(reader.sees_service, name)) break;
            auto& line = to.notices.emplace_back(service_line(service.view->name, ServiceSum()));
            line.level = Level::trouble;
            line.serving = service.sum.serving;
            line.all = service.sum.all;
            line.instance = instance.record.id();
            line.host = instance.record.node();
            if (!sees(reader.sees_host, line.host)) line.host.clear();
            line.why = std::move(why);
            line.problem = "metadata_ignored";
            break;
        }
    }
}

void Picture::add_core(const Reader& reader, Overview& to) const {
    to.core.is_reachable = is_connected_;
    to.core.has_revoked = !is_connected_ && !own_.revocation().empty();
    if (!is_connected_) {
        Line line{.subject = Subject::core, .name = "core", .level = Level::down};
        line.why = to.core.has_revoked ? "it does not admit this host"
                                       : "this agent has no connection to it";
        line.next = "roster servers";
        to.wrong.push_back(std::move(line));
    }
    const bool is_stalled = is_connected_ && own_.stalled_since_ms;
    to.core.refuses_writes = is_stalled || own_.refused_since_ms;
    if (to.core.refuses_writes) {
        Line line{.subject = Subject::core, .name = "core", .level = Level::down};
        line.why = own_.refused_since_ms
                       ? "it refuses this agent's writes: the disk of a server is full"
                       : "it does not answer this agent's writes: too few servers store them";
        line.since_ms = own_.refused_since_ms.value_or(own_.stalled_since_ms.value_or(0));
        line.next = "roster servers";
        to.wrong.push_back(std::move(line));
    }
    if (!reader.sees_core) return;
    to.core.servers = bulletins_.core.servers;
    to.master = bulletins_.core.by;
    if (to.core.servers.empty()) return;
    for (auto& server : to.core.servers) {
        const auto host = hosts_.find(server.node);
        if (host == hosts_.end()) continue;
        const bool is_found_by_master = server.is_stuck;
        note_stuck_disk(host->second->record, server);
        if (!is_found_by_master || !sees(reader.sees_host, server.node)) continue;
        auto line = line_of(*host->second, std::string(bulletins::stuck_cause));
        line.next = "roster servers";  // Its agent gets no questions.
        to.wrong.push_back(std::move(line));
    }
    to.core.may_fail = count_majority(to.core.servers).may_fail;
}

// The master knows the cause better than the check that failed.
void Picture::add_findings(const Reader& reader, Overview& to) const {
    for (auto& line : to.wrong) {
        if (line.subject == Subject::service && line.all == 0 && line.host.empty()) continue;
        const bulletins::Finding* best = nullptr;
        for (const auto& finding : bulletins_.ill.findings)
            if (closeness(line, finding) > (best == nullptr ? 0 : closeness(line, *best)))
                best = &finding;
        if (best == nullptr) continue;
        line.finding = best->kind;
        // A missed service says so; its host's own line has the cause.
        if (line.subject != Subject::service || line.all > 0) line.why = best->cause;
        line.evidence = best->evidence;
        if (best->service.empty() && best->hosts == 1) line.since_ms = best->since_ms;
        std::erase_if(line.evidence,
                      [&](const auto& one) { return !sees(reader.sees_host, one.by); });
    }
}

void Picture::add_floors(Overview& to) const {
    for (auto& line : to.wrong) {
        if (line.subject != Subject::service || !line.problem.empty()) continue;
        if (const auto found = services_.find(line.name); found != services_.end())
            line.why += found->second.sum.floor;
    }
}

void Picture::add_sites(const Reader& reader, std::size_t lines_max, Overview& to) const {
    const auto gone = find_gone();
    const auto find_service = [&](const std::string& name) -> std::optional<Line> {
        if (!sees(reader.sees_service, name)) return std::nullopt;
        Line line{.subject = Subject::service, .name = name};
        line.is_under_way = gone.contains(fold_case(name));
        if (const auto found = services_.find(name); found != services_.end()) {
            line.serving = found->second.sum.serving;
            line.all = found->second.sum.all;
        }
        return line;
    };
    sites_.excuse_drained(to);
    sites_.add_exclusive(find_service, now_, to);
    if (sites_.has_exclusive_rule()) {
        for (const auto& [name, host] : hosts_) {
            if (!failover::ignores_exclusive_rules(host->record) || !sees(reader.sees_host, name))
                continue;
            to.wrong.emplace_back(line_of(*host, std::string("it ") + failover::is_too_old))
                .problem = "host_ignores_rule";
        }
    }
    sites_.add_unanswered(find_service, to);
    sites_.add_failovers(find_service, lines_max / 2, to);
    sites_.add_sites(reader.sees_all_services, to);
}

// Each change costs the servers once for every agent that follows all.
void Picture::add_advice(Overview& to) const {
    constexpr std::size_t followers_max = 1000;
    constexpr std::size_t instances_max = 100'000;
    constexpr std::size_t few_followers = 20;  // balancers and the like
    const auto followers = followers_.size();
    if (followers <= few_followers) return;
    std::size_t instances = 0;
    for (const auto& [name, service] : services_) instances += service.view->instances.size();
    if (followers <= followers_max && instances <= instances_max) return;
    Line line{.subject = Subject::core, .name = "core"};
    line.why = std::to_string(followers) + " agents each follow all " + std::to_string(instances) +
               " instances, which costs their memory and the servers' time: " +
               R"(set [catalog] follow = "asked" in their roster.toml)";
    line.next = "roster members";
    to.soon.push_back(std::move(line));
}

Overview Picture::look(const Reader& reader, std::size_t lines_max) {
    pass_time();
    auto overview = draw(reader, lines_max);
    for (auto* list : lists_of(overview)) {
        for (auto& line : *list)
            if (shown_.has(line.since_ms))
                line.since_ms = now_.day_ms_at(shown_.find(line.since_ms, now_));
        overview.left_out += keep_first(*list, lines_max);
    }
    overview.text = headline(overview);
    return overview;
}

Overview Picture::draw(const Reader& reader, std::size_t lines_max) {
    sum_up_changed();
    Overview overview;
    add_services(reader, overview);
    add_missed(reader, lines_max, overview);
    add_given_up(reader, overview);
    sites_.lower_levels(overview);
    add_hosts(reader, overview);
    add_own_host(reader, overview);
    add_unreached(reader, overview);
    add_nameless(reader, overview);
    add_ignored_settings(reader, overview);
    add_core(reader, overview);
    move_planned(reader, overview);
    add_drains(reader, overview);
    add_permits(reader, overview);
    add_sites(reader, lines_max, overview);
    add_roles(reader, overview);
    add_splits(reader, overview);
    merge_flapping(overview.wrong, [this](const std::string& name) {
        return services_.contains(name) ? services_.at(name).view.get() : nullptr;
    });
    for (const auto& line : overview.on_purpose) await_deadline(line.until_ms);
    for (const auto& line : overview.wrong)
        ++overview.problems.at(static_cast<std::size_t>(line.subject));
    add_findings(reader, overview);
    add_floors(overview);
    if (reader.sees_core) add_advice(overview);
    return overview;
}

bool Picture::is_well(std::string_view service) {
    pass_time();
    sum_up_changed();
    return !noted_.contains(service) && !roles_.all().contains(service) && !unreached_.has(service);
}

std::optional<Line> Picture::find(const std::string& service, const Reader& reader) {
    pass_time();
    sum_up_changed();
    const auto found = services_.find(service);
    if (found == services_.end()) return std::nullopt;
    auto line = service_line(found->second.view->name, found->second.sum);
    if (!sees(reader.sees_host, line.host)) line.host.clear();
    auto others = find_unreached(service, reader);
    if (const auto role = roles_.all().find(service); role != roles_.all().end())
        others = {describe_missing(line.name, role->second, found->second.sum)};
    if (others.empty()) return line;
    auto& other = others.front();
    line.serving = other.serving;
    other.expected = line.expected;
    return std::move(other.level > line.level ? other : line);
}

std::optional<std::size_t> Picture::count_serving(std::string_view service) {
    pass_time();
    sum_up_changed();
    const auto found = services_.find(service);
    return found == services_.end() ? std::nullopt : std::optional(found->second.sum.serving);
}

}  // namespace agent::overview
