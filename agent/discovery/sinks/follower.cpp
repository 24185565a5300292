#include "agent/discovery/sinks/follower.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/haproxy_inherited.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <system_error>
#include <utility>

namespace agent::sinks {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono_literals::operator""ms;

coord::MetricFamily
sink_family(coord::MetricSet& metrics, const std::string& name, const std::string& help) {
    return {metrics, "roster_sink_" + name, help, "sink"};
}

std::set<std::string> drained_in(const DesiredSet& set) {
    std::set<std::string> names;
    for (const auto& service : set)
        for (const auto& [id, node] : service->drained) names.insert(instance_name(id, node));
    return names;
}

std::set<std::string> common(const std::set<std::string>& a, const std::set<std::string>& b) {
    std::set<std::string> both;
    std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::inserter(both, both.end()));
    return both;
}

// Returns the spelling with the oldest registration. A registration keeps its time over restarts.
std::string oldest_name(const std::vector<std::shared_ptr<const catalog::ServiceView>>& spellings) {
    std::string name = spellings.back()->name;
    if (spellings.size() == 1) return name;
    std::int64_t oldest_ms = INT64_MAX;
    for (const auto& view : spellings) {
        for (const auto& instance : view->instances) {
            const auto registered_ms = instance.record.registered_ms();
            if (registered_ms > oldest_ms) continue;
            oldest_ms = registered_ms;
            name = view->name;
        }
    }
    return name;
}

std::optional<sites::ActiveSite>
find_active_site(const std::shared_ptr<const catalog::ServiceView>& view) {
    return view && view->abroad && view->abroad->rule ? view->abroad->rule->active : std::nullopt;
}

bool has_change_of_silence(const catalog::Change<catalog::ServiceView>& service) {
    return std::ranges::any_of(catalog::changed_instances(service), [](const auto& one) {
        return one.before && one.after && one.before->is_silent() != one.after->is_silent();
    });
}

// HAProxy ignores the weights that it is given while a server obeys its agent-check.
std::string find_obstacle_to_splits(const config::SinkConfig& sink) {
    if (!sink.tags.empty()) return "tags";
    return sink.kind == "haproxy" && has_keyword(sink.server, "agent-check") ? "agent-check" : "";
}

}  // namespace

Follower::Follower(boost::asio::io_context& io,
                   config::SinkConfig config,
                   std::unique_ptr<Sink> sink,
                   SinkOptions options,
                   coord::MetricSet& metrics)
    : config_(std::move(config)),
      sink_(std::move(sink)),
      options_(std::move(options)),
      pace_(config_.wait_min, config_.wait_max),
      io_(io),
      timer_(io),
      ended_(io),
      failures_(sink_family(metrics, "failures_total", "Attempts to write a sink that failed."),
                config_.name),
      overwrites_(sink_family(metrics,
                              "overwrites_total",
                              "Times that another program had changed a sink's target."),
                  config_.name) {
    metrics.add({coord::MetricKind::gauge,
                 "roster_sink_behind",
                 "1 while a sink's target lacks the newest change, otherwise 0.",
                 0,
                 {{"sink", config_.name}}},
                [this] { return static_cast<double>(behind_.value()); });
    metrics.add({coord::MetricKind::gauge,
                 "roster_sink_left_out",
                 "Instances that a sink's target cannot take.",
                 0,
                 {{"sink", config_.name}}},
                [this] { return static_cast<double>(left_out_.value()); });
    for (const auto& name : config_.services)
        if (!name.ends_with('*')) update(name);
}

void Follower::start() {
    if (const auto warning = warn_of_long_wait(config_); !warning.empty())
        coord::logger("agent.sinks").warn("{}", warning);
    report();
    coord::spawn(io_, "sink", run(shared_from_this()));
}

bool Follower::has_this_site() const { return where_ && where_->scope != catalog::Scope::site; }

// Drains wait only for sinks that have this site's instances.
void Follower::report() const {
    const bool spans_sites =
        where_ && (where_->scope == catalog::Scope::any || where_->scope == catalog::Scope::all);
    options_.report(config_.name,
                    has_this_site() ? SinkReport{config_.services,
                                                 released_,
                                                 spans_sites,
                                                 splits_,
                                                 find_obstacle_to_splits(config_)}
                                    : SinkReport());
}

void Follower::stop() {
    is_stopped_ = true;
    timer_.cancel();
}

coord::Task<void> Follower::ended() {
    const auto self = shared_from_this();
    co_await ended_.wait();
}

void Follower::take(const catalog::Publication& publication) {
    is_connected_ = publication.connected;
    const auto mark_stale = [&](const std::string& name) {
        if (stale_.empty()) {
            stale_since_ = Clock::now();
            timer_.cancel();
        }
        stale_.insert(name);
        stale_index_ = publication.index;
    };
    if (!config_.site.empty()) {
        const auto where =
            catalog::find_where(config_.site, publication.sites.get(), options_.datacenter);
        if (std::exchange(where_, where) != where) {
            for (const auto& [name, view] : views_) mark_stale(name);
            report();
        }
    }
    for (const auto& change : publication.services) {
        const auto& name = change.either().name;
        if (!follows(config_.services, name)) continue;
        const bool is_news = note(name, change.after);
        if (is_news) mark_stale(name);
        // The balancer must have left the old primary before other clients find the new one.
        if (find_active_site(change.before) != find_active_site(change.after) ||
            (is_news && has_change_of_silence(change))) {
            pace_.hurry();
            timer_.cancel();
        }
    }
    if (is_known_ || !publication.synced || !publication.connected) return;
    refresh();
    is_known_ = true;
    want(publication.index, Clock::now() + options_.settling);
}

// Returns whether the service's desired instances may have changed. `view` is null if the service
// was removed.
bool Follower::note(const std::string& name,
                    const std::shared_ptr<const catalog::ServiceView>& view) {
    // The first spelling names the service.
    if (is_known_ && !views_.contains(name) && views_.contains(catalog::AnyCase{name})) refresh();
    const auto before = std::exchange(views_[name], view);
    if (!view) views_.erase(name);
    const auto changes = catalog::changed_instances(before.get(), view.get());
    const auto is_drained = [](const catalog::InstanceView* instance) {
        return instance != nullptr && (awaits_release(*instance) || instance->has_zero_share());
    };
    bool has_revoked = false;
    for (const auto& [was, is] : changes) {
        if (!is_drained(was) || is_drained(is)) continue;
        if (released_.erase(instance_name(was->record.id(), was->record.node())) > 0)
            has_revoked = true;
    }
    if (has_revoked) report();
    if (before && view && before->vacancies != view->vacancies) return true;
    const auto is_here_alone = [this](const auto& whole) {
        const auto seen = where_ ? narrow(whole, where_->scope) : nullptr;
        return seen && !seen->abroad;
    };
    return !is_here_alone(before) || !is_here_alone(view) ||
           std::ranges::any_of(changes, concerns_sinks);
}

// Computes the desired instances of the services that have changed.
void Follower::refresh() {
    if (stale_.empty()) return;
    const auto begun = Clock::now();
    bool is_new = false;
    for (const auto& name : std::exchange(stale_, {})) is_new = update(name) || is_new;
    const auto now = Clock::now();
    refreshes_from_ =
        now + std::min<Clock::duration>(SinkPace::rest_share * (now - begun), SinkPace::rest_max);
    if (is_new && is_known_) want(stale_index_, stale_since_);
}

void Follower::want(CatalogIndex index, Clock::time_point since) {
    status_.wanted = index;
    if (!behind_since_) behind_since_ = std::min(since, Clock::now());
    behind_.set(1);
    left_out_.set(count_left_out());
    pace_.changed(since);
    timer_.cancel();
}

// Returns those that exist in the sites of this sink.
std::vector<std::shared_ptr<const catalog::ServiceView>>
Follower::find_spellings(std::string_view name) const {
    std::vector<std::shared_ptr<const catalog::ServiceView>> found;
    if (!where_) return found;
    for (const auto& whole : catalog::spellings(views_, name)) {
        auto view = narrow(whole, where_->scope);
        if (view && !verdict::find_offered(*view, *where_).empty())
            found.push_back(std::move(view));
    }
    return found;
}

// Returns whether this changes the instances that the target needs. The target's own files may refer
// to the name, so it gets the configured spelling, or keeps the one that it has.
bool Follower::update(std::string_view name) {
    const auto spellings = find_spellings(name);
    const auto united = catalog::unite(spellings);
    const auto named =
        std::find_if(config_.services.begin(), config_.services.end(), [&](const auto& known) {
            return catalog::is_same_name(known, name);
        });
    const bool is_named = named != config_.services.end();
    const auto found = services_.find(catalog::AnyCase{name});
    if (!united && !is_named) {
        if (found == services_.end()) return false;
        services_.erase(found);
        return true;
    }
    auto desired =
        united ? desire(*united, config_, *where_) : DesiredService{.name = {}, .instances = {}};
    if (is_named)
        desired.name = *named;
    else
        desired.name =
            is_known_ && found != services_.end() ? found->first : oldest_name(spellings);
    if (found != services_.end() && *found->second == desired) return false;
    if (found != services_.end()) services_.erase(found);
    auto key = desired.name;
    services_.emplace(std::move(key), std::make_shared<const DesiredService>(std::move(desired)));
    return true;
}

void Follower::retry() {
    if (!is_known_) return;
    pace_.changed(Clock::now());
    timer_.cancel();
}

// A stale service may turn out to be unchanged. So it does not count as a change for `pace_` yet.
Clock::time_point Follower::next_time() const {
    if (stale_.empty() || !is_known_) return pace_.next();
    auto if_changed = pace_;
    if_changed.changed(stale_since_);
    return std::min(pace_.next(), std::max(if_changed.next(), refreshes_from_));
}

coord::Task<void> Follower::run(std::shared_ptr<Follower> self) {
    while (!self->is_stopped_) {
        if (self->next_time() <= Clock::now()) {
            self->refresh();
            if (self->pace_.next() <= Clock::now()) co_await self->attempt();
            continue;
        }
        self->timer_.expires_at(self->next_time());
        co_await self->timer_.async_wait(coord::use_tuple);
    }
    self->ended_.set(true);
}

coord::Task<void> Follower::attempt() {
    const auto index = status_.wanted;
    const auto set = desired_set();
    pace_.began(Clock::now());
    auto outcome = co_await sink_->apply(set);
    const auto drained = drained_in(set);
    const bool is_applied = !outcome.result.failed() && !outcome.is_behind;
    if (is_applied) note_splits(set);
    if (outcome.is_old_served && !drained.empty()) {
        outcome.is_unfinished = true;
    } else if (is_applied) {
        if (!drained.empty()) refresh();
        auto released = common(drained, drained_in(desired_set()));
        std::erase_if(released, [&](const auto& name) { return outcome.busy.contains(name); });
        release(std::move(released));
    }
    settle(std::move(outcome), index);
}

void Follower::release(std::set<std::string> instances) {
    if (instances == released_) return;
    released_ = std::move(instances);
    report();
}

void Follower::note_splits(const DesiredSet& applied) {
    std::map<std::string, std::int64_t> splits;
    for (const auto& service : applied)
        if (service->split != 0) splits.emplace(fold_case(service->name), service->split);
    if (splits == splits_) return;
    splits_ = std::move(splits);
    report();
}

void Follower::settle(Outcome outcome, CatalogIndex index) {
    auto& log = coord::logger("agent.sinks");
    const bool failed = outcome.result.failed();
    const bool is_unfinished =
        outcome.is_unfinished || outcome.is_behind || !outcome.leaving.empty();
    const auto failure = outcome.is_stopped ? Attempt::unserved : Attempt::failed;
    pace_.ended(Clock::now(),
                failed          ? failure
                : is_unfinished ? Attempt::unfinished
                                : Attempt::done);
    if (outcome.overwrote) {
        overwrites_.add();
        log.warn("another program has changed the target, writing it again sink={}", config_.name);
    }
    if (failed) failures_.add();
    if (failed && outcome.result.why() != status_.error)
        log.error("cannot update the target, keeping its last state sink={} why=\"{}\"",
                  config_.name,
                  outcome.result.why());
    if (!failed && !status_.error.empty()) log.info("target updated again sink={}", config_.name);
    status_.error = outcome.result.why();
    status_.leaving = std::move(outcome.leaving);
    status_.is_confirmed = outcome.is_confirmed;
    status_.note = std::move(outcome.note);
    status_.is_stopped = outcome.is_stopped;
    if (failed || outcome.is_behind) return;
    if (status_.live != index) {
        status_.live = index;
        status_.live_since_ms = options_.clock_ms();
    }
    behind_.set(status_.live == status_.wanted ? 0 : 1);
    behind_since_ = status_.live == status_.wanted ? std::nullopt : std::optional(Clock::now());
}

std::size_t Follower::count_left_out() const {
    std::size_t count = 0;
    for (const auto& [name, service] : services_) count += service->left_out;
    return count;
}

DesiredSet Follower::desired_set() const {
    DesiredSet set;
    for (const auto& [name, service] : services_) set.push_back(service);
    return set;
}

SinkStatus Follower::status() {
    refresh();
    auto status = status_;
    if (!status.error.empty()) {
        const auto left = std::max(pace_.next() - Clock::now(), Clock::duration::zero());
        status.next_try_ms = options_.clock_ms() +
                             std::chrono::duration_cast<std::chrono::milliseconds>(left).count();
    }
    status.left_out = count_left_out();
    const auto remark = [&](const std::string& text) {
        status.note += (status.note.empty() ? "" : "; ") + text;
    };
    for (const auto& [name, service] : services_) {
        if (!service->is_registered)
            status.unknown.push_back(name);
        else if (service->addresses.empty())
            remark("no instance of " + name + " is in service");
    }
    for (const auto& pattern : config_.services) {
        const auto is_followed = [&](const auto& one) { return follows({pattern}, one.first); };
        if (std::none_of(services_.begin(), services_.end(), is_followed))
            status.unknown.push_back(pattern);
    }
    if (is_known_ && !is_connected_) {
        status.is_confirmed = false;
        remark("the core is unreachable, so newer changes are unknown");
    }
    return status;
}

// Returns why the target does not serve the newest set; empty if it does, or soon will.
std::string Follower::find_failure() const {
    if (status_.is_stopped && !status_.note.empty()) return status_.note;
    if (!status_.error.empty()) return status_.error;
    const auto patience = pace_.waits() + options_.behind_max;
    if (behind_since_ && Clock::now() - *behind_since_ > patience)
        return "it is behind: its target has not applied the latest change";
    return {};
}

// Whether instances serve, but the target gets none. The overview has a line already for a service
// whose instances do not serve, or that is missing.
bool Follower::misses_all(const DesiredService& service) const {
    if (!has_this_site()) return false;
    const bool takes_addresses = config_.kind != "haproxy" && !service.addresses.empty();
    if (!service.instances.empty() || takes_addresses || !service.drained.empty()) return false;
    const auto spellings = catalog::spellings(views_, service.name);
    return std::any_of(spellings.begin(), spellings.end(), [&](const auto& view) {
        const bool is_barred = view->abroad && view->abroad->home.is_barred;
        return !is_barred &&
               std::ranges::any_of(view->instances, &catalog::InstanceView::is_healthy);
    });
}

Problems Follower::problems() {
    refresh();
    Problems all;
    const auto add = [&](const char* name, Severity severity, const std::string& text) -> Problem& {
        return all.emplace_back(Problem{.name = name,
                                        .text = "sink " + config_.name + text,
                                        .severity = severity,
                                        .about = config_.name,
                                        .next_here = "roster sinks"});
    };
    const auto& followed = config_.services;
    if (const auto failure = find_failure(); !failure.empty()) {
        const bool has_one = followed.size() == 1 && !followed.front().ends_with('*');
        const auto harmed = has_one ? "" : fmt::format(" for {}", fmt::join(followed, ", "));
        auto& problem =
            add(sink_fails, Severity::problem, valid_utf8(harmed, 100) + ": " + failure);
        if (has_one) problem.service = followed.front();
    }
    if (!is_known_) return all;
    if (!where_) {
        add("sink_site_unknown",
            Severity::problem,
            " follows site " + config_.site + ", which is not linked")
            .next = "roster sites";
        return all;
    }
    for (const auto& entry : followed) {
        if (entry.ends_with('*')) continue;
        const auto found = services_.find(catalog::AnyCase{entry});
        if (found == services_.end() || !misses_all(*found->second)) continue;
        auto& problem =
            add("sink_empty",
                Severity::problem,
                " has no instance of " + entry +
                    (found->second->left_out > 0 ? ": none has an IP address and a port"
                                                 : ": none matches its \"tags\" and \"passing\""));
        problem.about += " " + entry;
        problem.service = entry;
    }
    if (services_.empty())
        add("sink_empty",
            Severity::notice,
            " has no instances: no service matches its \"services\"");
    if (left_out_.value() > 0 && all.empty())
        add("sink_incomplete",
            Severity::notice,
            " leaves out instances: no IP address, no port, or a name longer than 250 bytes");
    return all;
}

coord::Task<Parsed<std::string>> Follower::render(std::map<std::string, std::size_t> counts) {
    refresh();
    auto set = desired_set();
    for (auto& service : set) {
        const auto count = counts.find(service->name);
        if (count == counts.end()) continue;
        service = std::make_shared<const DesiredService>(resize(*service, count->second));
        counts.erase(count);
    }
    if (!counts.empty())
        co_return Parsed<std::string>{{},
                                      "No such service in this sink: " + counts.begin()->first,
                                      std::errc::invalid_argument};
    co_return co_await sink_->render(std::move(set));
}

}  // namespace agent::sinks
