// Tested by: tests/system/expect_test.py
#include "agent/status/overview/service_keeper.hpp"

#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/status/overview/service_sightings.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

using expectations::HostFailures;

constexpr std::chrono::milliseconds failure_reported_within{2000};
// A sink and its service may be configured together.
constexpr std::chrono::seconds service_follows_sink_within{3};
constexpr std::chrono::seconds look_again_after{1};
constexpr std::size_t reviewed_at_once_max = 500;
constexpr std::size_t reviewed_bytes_max = 256U << 10U;

Parsed<HostFailures> read_failures(const std::string& host, const coord::CachedZnode& znode) {
    return expectations::decode_failures(host, znode.data);
}

Parsed<sinks::HostReport> read_sinks(const std::string&, const coord::CachedZnode& znode) {
    return sinks::decode_host_report(znode.data);
}

}  // namespace

struct ServiceKeeper::State : std::enable_shared_from_this<State> {
    using Clock = std::chrono::steady_clock;

    struct Followers {
        std::multiset<std::string> sinks;
        Clock::time_point since = Clock::now();
    };

    // Exists only while this agent is the master.
    struct Term {
        explicit Term(State& state)
            : reports({read_sinks, state.skipped}),
              loop(state.loop),
              done(state.client.io()),
              cache(state.client, std::string(sinks::sinks_root), 1, reports.callbacks()) {
            reports.subscribe([this](const auto& step) {
                for (const auto& [before, after] : step->changes) {
                    if (after) count_sinks(*after, true);
                    if (before) count_sinks(*before, false);
                }
                loop.wake();
            });
        }

        void count_sinks(const sinks::HostReport& report, bool is_there);
        void touch(const std::string& service);

        coord::Mirror<sinks::HostReport> reports;
        // The sinks of all hosts, by the names of their services.
        std::map<std::string, Followers, catalog::AnyCaseOrder> sinks_of;
        std::set<std::string> changed;    // services to review
        std::set<std::string> reviewing;  // those of this round
        std::set<std::string> postponed;  // those that cannot be judged yet
        std::optional<Clock::time_point> judges_all_from;
        Clock::time_point ages_at;  // when records that change with time are next reviewed
        Ages ages;                  // of the times in those records
        std::string refusal;        // of the last write
        bool is_stopping = false;
        coord::Loop& loop;
        boost::asio::steady_timer done;  // with the last writes
        coord::TreeCache cache;
    };
    using TermPtr = std::shared_ptr<Term>;

    State(coord::Client& of_agent, expectations::ExpectationStore& all, ServiceKeeperOptions given)
        : client(of_agent), store(all), options(std::move(given)) {}

    [[nodiscard]] Now read_clocks() const { return {steady_now(), options.clock_ms()}; }
    coord::Task<void> work(TermPtr now);
    [[nodiscard]] bool is_ready(const Term& now) const;
    void touch_due(Term& now) const;
    [[nodiscard]] std::optional<SeenService> look(const Term& now,
                                                  const std::string& service) const;
    std::vector<coord::Op> next_writes(Term& now, std::vector<std::string>& services) const;
    coord::Task<void> write(TermPtr now);

    coord::Client& client;
    expectations::ExpectationStore& store;
    ServiceKeeperOptions options;
    ServiceSightings sightings;
    coord::MetricSet unreported;
    coord::SkippedZnodes skipped{"agent.overview", unreported, "", ""};
    coord::Mirror<HostFailures> failures{{read_failures, skipped}};
    coord::TreeCache cache{
        client, std::string(expectations::failures_root), 1, failures.callbacks()};
    TermPtr term;  // null: this agent is not the master
    // Changes that come in a row are written together.
    coord::Loop loop{client.io(),
                     "service keeper",
                     {.pace = std::chrono::milliseconds(250)},
                     [this](const auto&) { return work(term); }};
};

// ---- what must be reviewed

void ServiceKeeper::State::Term::count_sinks(const sinks::HostReport& report, bool is_there) {
    for (const auto& [sink, follows] : report) {
        if (follows.spans_sites) continue;
        for (const auto& service : follows.services) {
            if (service.empty() || service.ends_with('*') || service == servers_service) continue;
            auto& named = sinks_of[service].sinks;
            if (is_there)
                named.insert(sink);
            else
                named.extract(sink);
            if (named.empty()) sinks_of.erase(service);
            changed.insert(service);
        }
    }
}

// A sink follows all spellings of a name.
void ServiceKeeper::State::Term::touch(const std::string& service) {
    changed.insert(service);
    const auto [first, last] = sinks_of.equal_range(catalog::AnyCase{service});
    for (auto sink = first; sink != last; ++sink) changed.insert(sink->first);
    loop.wake();
}

void ServiceKeeper::State::touch_due(Term& now) const {
    now.changed.merge(std::exchange(now.postponed, {}));
    if (Clock::now() < now.ages_at) return;
    now.ages_at = Clock::now() + std::chrono::minutes(1);
    now.ages.forget_unused();
    const bool is_first = !now.judges_all_from;
    for (const auto& [service, stored] : store.records()) {
        const auto& record = stored->expectation;
        const bool is_timed = !record.is_established || record.ended_ms != 0 || record.lost_ms != 0;
        if (is_first || is_timed) now.changed.insert(service);
    }
    if (!is_first) return;
    now.judges_all_from = Clock::now() + client.session_timeout() + options.patience;
    for (const auto& [service, view] : sightings.living()) now.changed.insert(service);
    for (const auto& [service, end] : sightings.ends()) now.changed.insert(service);
}

// ---- the master's work

// Returns nothing if it is too early to tell.
std::optional<SeenService> ServiceKeeper::State::look(const Term& now,
                                                      const std::string& service) const {
    const auto& living = sightings.living();
    if (const auto found = living.find(service); found != living.end())
        return SeenService{.living = found->second.get(),
                           .shrinking = sightings.find_shrinking(service)};
    const auto stored = store.find(service);
    SeenService seen{.end = sightings.find_end(service, stored.get())};
    seen.shrinking = sightings.find_shrinking(service);
    const auto sink = now.sinks_of.find(service);
    if (sink != now.sinks_of.end() && !living.contains(catalog::AnyCase{service}))
        seen.sink = *sink->second.sinks.begin();
    if (seen.end) {
        const bool is_open = seen.end->loss.empty() && !now.is_stopping &&
                             steady_now() < seen.end->at.steady + failure_reported_within;
        return is_open ? std::nullopt : std::optional(std::move(seen));
    }
    if (!stored && !seen.sink.empty() &&
        Clock::now() < sink->second.since + service_follows_sink_within)
        return std::nullopt;
    if (!stored || stored->expectation.since_ms == 0 || stored->expectation.ended_ms != 0)
        return seen;
    if (Clock::now() < now.judges_all_from) return std::nullopt;
    seen.end = sightings.infer_end(*stored, read_clocks());
    return seen;
}

std::vector<coord::Op> ServiceKeeper::State::next_writes(Term& now,
                                                         std::vector<std::string>& services) const {
    std::vector<coord::Op> ops;
    std::size_t bytes = 0;
    for (std::size_t i = 0;
         i < reviewed_at_once_max && bytes < reviewed_bytes_max && !now.reviewing.empty();
         ++i) {
        auto service = std::move(now.reviewing.extract(now.reviewing.begin()).value());
        auto seen = look(now, service);
        if (!seen) {
            now.postponed.insert(std::move(service));
            continue;
        }
        const auto stored = store.find(service);
        if (stored) seen->record_written_at = stored->written_at;
        const auto wanted = review(stored ? stored->expectation : expectations::Expectation(),
                                   *seen,
                                   read_clocks(),
                                   now.ages);
        const bool has_room = store.records().size() < expectations::records_max;
        if (stored ? wanted == stored->expectation : !wanted || !has_room) continue;
        auto path = expectations::expectation_path(service);
        auto content = wanted ? encode(*wanted) : std::string();
        bytes += path.size() + content.size();
        if (!wanted)
            ops.emplace_back(coord::RemoveOp{std::move(path), stored->version});
        else if (stored)
            ops.emplace_back(
                coord::SetDataOp{std::move(path), std::move(content), stored->version});
        else
            ops.emplace_back(coord::CreateOp{std::move(path), std::move(content)});
        services.push_back(std::move(service));
    }
    return ops;
}

coord::Task<void> ServiceKeeper::State::write(TermPtr now) {
    std::vector<std::string> services;
    auto ops = next_writes(*now, services);
    if (ops.empty()) {  // Others need this thread, too.
        co_await boost::asio::post(client.io(), boost::asio::use_awaitable);
        co_return;
    }
    const auto error = co_await coord::commit_all(client, std::move(ops));
    if (term != now) co_return;
    if (error) now->postponed.insert(services.begin(), services.end());
    const bool is_refused = error && !coord::is_conflict(error) && sightings.is_current();
    const auto before = std::exchange(now->refusal, is_refused ? error.message() : std::string());
    if (is_refused && before != now->refusal)
        coord::logger("agent.overview").warn("services not written error={}", now->refusal);
    co_await store.catch_up();  // The next write needs the new versions.
}

bool ServiceKeeper::State::is_ready(const Term& now) const {
    return sightings.is_current() && store.is_synced() && now.cache.synced() && cache.synced();
}

coord::Task<void> ServiceKeeper::State::work(TermPtr now) {
    const auto self = shared_from_this();
    const bool is_last = now->is_stopping;
    if (is_ready(*now)) touch_due(*now);
    now->reviewing.merge(std::exchange(now->changed, {}));
    while (term == now && is_ready(*now) && !now->reviewing.empty()) co_await write(now);
    if (term != now) co_return;
    if (is_last) now->done.cancel();
    const bool waits = !is_ready(*now) || !now->postponed.empty();
    loop.wake_at(waits ? Clock::now() + look_again_after : now->ages_at);
}

// ---- ServiceKeeper

ServiceKeeper::ServiceKeeper(coord::Client& client,
                             expectations::ExpectationStore& store,
                             ServiceKeeperOptions options)
    : state_(std::make_shared<State>(client, store, std::move(options))) {
    state_->failures.subscribe([&state = *state_](const auto& step) {
        for (const auto& change : step->changes) {
            state.sightings.apply(change);
            if (!state.term) continue;
            for (const auto& [service, failure] : change.either().services)
                if (state.sightings.find_shrinking(service) != nullptr) state.term->touch(service);
        }
    });
}

ServiceKeeper::~ServiceKeeper() { end(); }

void ServiceKeeper::start() { state_->cache.start(); }

coord::Task<void> ServiceKeeper::stop(host::Ending) {
    const auto state = state_;
    const auto now = state->term;
    if (now && !(now->changed.empty() && now->reviewing.empty() && now->postponed.empty())) {
        // The report of a failure may still be on its way.
        boost::asio::steady_timer report(state->client.io(), std::chrono::milliseconds(300));
        co_await report.async_wait(coord::use_tuple);
    }
    if (now && state->term == now) {
        now->is_stopping = true;
        state->loop.stop();  // The last step keeps no pace.
        state->loop.start();
        now->done.expires_after(std::chrono::seconds(1));
        co_await now->done.async_wait(coord::use_tuple);
    }
    end();
    state->cache.stop();
}

void ServiceKeeper::publish(const catalog::Publication& publication) {
    auto& state = *state_;
    state.sightings.apply(publication, state.read_clocks());
    if (!state.term) return;
    for (const auto& change : publication.services) {
        const auto& name = change.either().name;
        if (name != servers_service && needs_review(change)) state.term->touch(name);
    }
}

void ServiceKeeper::publish(const expectations::Expectations& expectations) {
    auto& state = *state_;
    for (const auto& change : expectations.changes) {
        const auto& service = change.either().service;
        if (!change.after) state.sightings.forget_end(service);
        if (state.term) state.term->touch(service);
    }
}

Problems ServiceKeeper::problems() const {
    if (!state_->term || state_->term->refusal.empty()) return {};
    return {{.name = "services_not_remembered",
             .text = "the core refuses the records of expected services: " + state_->term->refusal,
             .severity = Severity::notice,
             .next = "roster servers"}};
}

void ServiceKeeper::begin() {
    state_->term = std::make_shared<State::Term>(*state_);
    state_->term->cache.start();
    state_->loop.start();
}

void ServiceKeeper::end() {
    state_->loop.stop();
    if (const auto term = std::exchange(state_->term, nullptr)) term->cache.stop();
}

}  // namespace agent::overview
