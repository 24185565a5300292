#include "agent/discovery/gate/gate.hpp"

#include "agent/base/model/ages.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "agent/discovery/gate/waiters.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/loop.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <utility>

namespace agent::gate {
namespace {

constexpr std::size_t holding_hosts_max = 100'000;
constexpr std::size_t permit_text_bytes_max = 200;
constexpr int take_attempts_max = 8;
constexpr coord::Backoff conflict_backoff{std::chrono::milliseconds(5), std::chrono::seconds(1)};
constexpr std::chrono::milliseconds ask_again_after{500};
constexpr std::chrono::milliseconds release_pace{50};
constexpr std::chrono::seconds catalog_patience{5};

Verdict without_core() { return {Answer::unknown, "the core does not answer"}; }

void sort_by_host(AllPermits& all) {
    std::sort(
        all.begin(), all.end(), [](const auto& a, const auto& b) { return a->host < b->host; });
}

coord::Task<bool>
expire_permits(coord::Client& client, std::string path, deadlines::Judge is_over) {
    const coord::ZnodeEdit edit = [&is_over](auto& content, const coord::Stat& stat) {
        const auto stored = decode_permits("", content.value_or("")).value;
        if (!stored || stat.ephemeral_owner != coord::SessionId()) return;
        HostPermits kept;
        for (auto permit : stored->permits)
            if (!is_over(permit.until_ms, permit.deadline))
                kept.permits.push_back(std::move(permit));
        if (kept.permits == stored->permits) return;
        content = kept.permits.empty() ? std::nullopt : std::optional(encode(kept));
    };
    const auto error = co_await coord::update_znode(client, std::move(path), edit);
    co_return !error;
}

}  // namespace

struct Gate::State {
    State(coord::Client& its_client, catalog::Catalog& its_catalog, GateOptions given)
        : client(its_client),
          catalog(its_catalog),
          options(std::move(given)),
          own(std::make_shared<OwnPermits>(
              client, options.node, options.clock_ms, options.boot_time)),
          random(std::hash<std::string>()(options.node)),
          mirror(
              {[](const auto& host, const auto& znode) { return decode_permits(host, znode.data); },
               malformed,
               holding_hosts_max}),
          cache(client,
                std::string(permits_root),
                1,
                callbacks(),
                follows_all() ? coord::Following::everything : coord::Following::chosen) {
        mirror.subscribe([this](const auto& step) {
            if (!step->changes.empty() || !planned) publish();
        });
        releasing.start_asleep();
    }

    coord::TreeCacheCallbacks callbacks() {
        auto all = mirror.callbacks();
        all.put = [this](const coord::CachedZnode& znode) {
            withheld.erase(znode.path);
            if (znode.is_withheld) withheld.insert(znode.path);
            mirror.put(znode);
            watch_end(znode.path, znode.stat.ephemeral_owner == coord::SessionId());
        };
        all.removed = [this](std::string_view path, coord::Zxid) {
            withheld.erase(std::string(path));
            mirror.removed(path);
            watch_end(std::string(path), false);
        };
        return all;
    }

    // Other permits end with the session of their host.
    void watch_end(const std::string& path, bool is_persistent) const {
        if (options.deadlines == nullptr) return;
        if (is_persistent)
            options.deadlines->watch(path, std::bind_front(expire_permits, std::ref(client)));
        else
            options.deadlines->forget(path);
    }

    [[nodiscard]] bool follows_all() const { return catalog.chosen() == nullptr; }

    void publish() {
        PlannedWork now;
        for (const auto& [host, held] : mirror.entries()) now.hosts.push_back(held);
        planned = std::make_shared<const PlannedWork>(std::move(now));
        for (const auto& subscriber : subscribers) subscriber(planned);
        wake();
        review_leaving();
    }

    void wake() const {
        for (const auto& pause : pauses) pause->cancel();
    }

    // ---- reading

    struct Reading {
        AllPermits held;
        std::int32_t version = 0;  // of the parent: each new permit raises it
    };

    coord::Task<coord::Result<Reading>> read_mirror() {
        const auto parent = co_await client.exists(std::string(permits_root));
        if (!parent) co_return parent.error();
        const auto reached = co_await cache.reached(client.last_zxid(), catalog_patience);
        if (!reached) co_return reached.error();
        co_return Reading{planned->hosts, parent->version};
    }

    coord::Task<coord::Result<Reading>> read_tree() {
        const std::string root(permits_root);
        auto children = co_await client.get_children(root);
        if (!children && children.error() == coord::Errc::no_node) {
            (void)co_await client.ensure_path(root);
            children = co_await client.get_children(root);
        }
        if (!children) co_return children.error();
        std::vector<std::string> paths;
        for (const auto& name : children->names) paths.push_back(root + "/" + name);
        const auto znodes = co_await client.get_data_of(std::move(paths));
        if (!znodes) co_return znodes.error();
        Reading all{{}, children->stat.version};
        for (std::size_t i = 0; i < znodes->size(); ++i) {
            const auto& znode = znodes->at(i);
            const auto host = coord::read_component(children->names[i]);
            auto held = znode && host ? decode_permits(*host, znode->data).value : std::nullopt;
            if (held) all.held.push_back(std::make_shared<const HostPermits>(std::move(*held)));
        }
        co_return all;
    }

    // This host's own permits may not be written yet.
    coord::Task<coord::Result<Reading>> read_permits() {
        if (client.state() != coord::SessionState::connected || !withheld.empty())
            co_return coord::Errc::connection_loss;
        auto reading = follows_all() && planned ? read_mirror() : read_tree();
        auto all = co_await std::move(reading);
        if (!all) co_return all;
        std::erase_if(all->held, [this](const auto& held) { return held->host == options.node; });
        all->held.push_back(std::make_shared<const HostPermits>(own->held()));
        sort_by_host(all->held);
        co_return all;
    }

    using Numbers = std::map<std::string, std::size_t, catalog::FoldedOrder>;  // by service

    coord::Task<coord::Result<Numbers>> read_expected(const Permit& permit) {
        std::set<std::string> spellings;  // Each may have a record.
        for (const auto& instance : permit.instances) {
            if (!instance.served || !spellings.insert(instance.service).second) continue;
            spellings.insert(fold_case(instance.service));
            for (const auto& view : catalog.find_spellings(instance.service))
                spellings.insert(view->name);
            for (auto& spelling : options.find_expected_spellings(instance.service))
                spellings.insert(std::move(spelling));
        }
        Numbers numbers;
        if (spellings.empty()) co_return numbers;
        std::vector<std::string> paths;
        paths.reserve(spellings.size());
        for (const auto& service : spellings)
            paths.push_back(expectations::expectation_path(service));
        const auto znodes = co_await client.get_data_of(std::move(paths));
        if (!znodes) co_return znodes.error();
        auto znode = znodes->begin();
        std::set<std::string, catalog::FoldedOrder> commanded;
        for (const auto& service : spellings) {
            const auto record =
                *znode ? expectations::decode_expectation((*znode)->data).value : std::nullopt;
            // Work on the host that has lost the other instance may bring it back.
            const bool may_mend =
                record && permit.is_whole_host && record->lost_on == permit.host(options.node);
            ++znode;
            if (!record) continue;
            if (!record->is_final() && commanded.contains(service)) continue;
            auto& number = numbers[service];
            if (record->is_final() && commanded.insert(service).second) number = 0;
            number = std::max<std::size_t>(number,
                                           may_mend ? record->number().value_or(0)
                                                    : record->number_for_gate(options.clock_ms()));
        }
        co_return numbers;
    }

    // ---- deciding

    [[nodiscard]] bool is_down(const std::string& host, const std::string& id) const {
        return host == options.node && options.is_down(id);
    }

    // Lists the instances of a whole host, and says which instances serve.
    [[nodiscard]] Permit complete(Permit permit) const {
        const auto& host = permit.host(options.node);
        std::vector<std::shared_ptr<const catalog::ServiceView>> services;
        std::map<std::pair<std::string, std::string>, bool> serving;  // by service and id
        if (permit.is_whole_host) {
            catalog::SavedCatalog all;
            catalog.save(all);
            services = std::move(all.services);
        } else {
            for (const auto& instance : permit.instances) {
                serving[{instance.service, instance.id}] = false;
                if (auto view = catalog.find_service(instance.service))
                    services.push_back(std::move(view));
            }
        }
        for (const auto& service : services) {
            for (const auto& instance : service->instances) {
                if (instance.record.node() != host) continue;
                const std::pair key{service->name, std::string(instance.record.id())};
                if (permit.is_whole_host || serving.contains(key))
                    serving[key] = instance.counts_as_capacity() && !is_down(host, key.second);
            }
        }
        permit.instances.clear();
        for (const auto& [key, served] : serving)
            permit.instances.push_back({key.first, key.second, served});
        return permit;
    }

    // Returns the permit as it is written.
    [[nodiscard]] static Permit issue(Permit permit, std::chrono::milliseconds lasts) {
        if (permit.instances.size() > listed_max) {
            permit.instances.resize(listed_max);
            permit.is_whole_host = true;
        }
        permit.by = valid_utf8(permit.by, permit_text_bytes_max);
        permit.why = valid_utf8(permit.why, permit_text_bytes_max);
        permit.deadline = {std::min<std::chrono::milliseconds>(lasts, permit_lasts_max).count()};
        return permit;
    }

    struct Decision {
        Verdict verdict;
        Permit permit = {};
        std::int32_t version = 0;  // of the reading
    };

    coord::Task<Decision> decide(const Request& request) {
        const auto& host = request.permit.host(options.node);
        const auto reading = co_await read_permits();
        if (!reading) co_return Decision{without_core()};
        const auto& listed = request.permit.instances;
        const auto may_serve = [&](const auto& instance) { return !is_down(host, instance.id); };
        if (request.permit.is_whole_host || std::any_of(listed.begin(), listed.end(), may_serve)) {
            const auto reached = co_await catalog.reached(client.last_zxid(), catalog_patience);
            if (!reached) co_return Decision{without_core()};
        }
        auto permit = complete(request.permit);
        auto expected = co_await read_expected(permit);
        if (!expected || is_stopped) co_return Decision{without_core()};
        for (const auto& service : request.had_several)
            (*expected)[service] = std::max<std::size_t>((*expected)[service], 2);
        const Situation situation{
            reading->held,
            [this](const auto& name) { return catalog::unite(catalog.find_spellings(name)); },
            [&expected](const auto& name) { return (*expected)[name]; },
            options.clock_ms(),
            request.settling,
            list_aged_unreached(),
            steady_now()};
        Verdict verdict{Answer::wait,
                        request.find_obstacle ? request.find_obstacle(reading->held) : ""};
        if (verdict.why.empty()) verdict = judge(host, permit, situation);
        co_return Decision{std::move(verdict), std::move(permit), reading->version};
    }

    // A report's age runs on the steady clock from the first request that has met it.
    UnreachedByClient list_aged_unreached() {
        const Now now{steady_now(), options.clock_ms()};
        auto all = list_unreached(catalog.list_nodes());
        unreached_ages.forget_unused();
        for (auto& [client, reports] : all)
            for (auto& one : reports)
                one.since_ms = now.day_ms - unreached_ages.note(one.since_ms, now).count();
        return all;
    }

    // ---- taking

    void seize(const Request& request) const {
        own->add(issue(complete(request.permit), request.lasts));
    }

    coord::Task<Verdict> force(Request request) {
        seize(request);
        request.settling = {};
        // Of several that begin at once, the last sees all others.
        if (client.state() == coord::SessionState::connected) co_await own->flush();
        auto decision = co_await decide(request);
        co_return Verdict{Answer::go, std::move(decision.verdict.why)};
    }

    coord::Task<Verdict> take(const Request& request) {
        if (request.is_forced) co_return co_await force(request);
        // The caller may just have ended a drain through another server.
        if (request.permit.work == Work::drain && client.state() == coord::SessionState::connected)
            (void)co_await client.sync(std::string(permits_root));
        auto backoff = conflict_backoff;
        boost::asio::steady_timer pause(client.io());
        for (int attempt = 0; attempt < take_attempts_max && !is_stopped; ++attempt) {
            auto decision = co_await decide(request);
            if (!decision.verdict.may_go()) co_return decision.verdict;
            auto permit = issue(std::move(decision.permit), request.lasts);
            if (!own->has_room(permit))
                co_return Verdict{
                    Answer::wait,
                    "too many restarts, jobs, repairs or drains are in progress on this host"};
            const auto error = co_await own->add_if(std::move(permit), decision.version);
            if (!error) co_return decision.verdict;
            if (!coord::is_conflict(error)) co_return without_core();
            pause.expires_after(backoff.next_with_jitter(random));
            co_await pause.async_wait(coord::use_tuple);
        }
        co_return Verdict{Answer::wait, "another restart, job, repair or drain is just beginning"};
    }

    void review_leaving() {
        if (!leaving.empty()) releasing.wake();
    }

    // Returns false if the permit is still needed.
    [[nodiscard]] bool release_if_out(const std::string& holder) const {
        const auto& held = own->held().permits;
        const auto found = std::ranges::find(held, holder, &Permit::holder);
        if (found == held.end()) return true;
        auto listed = *found;
        listed.is_whole_host = false;  // Spares a search of the whole catalog.
        const auto now = complete(std::move(listed));
        if (std::ranges::any_of(now.instances, &Instance::served)) return false;
        own->remove(holder);
        return true;
    }

    // Ends early when permits change, so that who has waited comes before a job's next host.
    coord::Task<void> await_change() {
        const auto pause =
            std::make_shared<boost::asio::steady_timer>(client.io(), ask_again_after);
        pauses.insert(pause);
        co_await pause->async_wait(coord::use_tuple);
        pauses.erase(pause);
    }

    coord::Client& client;
    catalog::Catalog& catalog;
    const GateOptions options;
    std::shared_ptr<OwnPermits> own;
    std::minstd_rand random;
    std::set<std::shared_ptr<boost::asio::steady_timer>> pauses;  // of those who wait
    std::vector<Subscriber> subscribers;
    std::shared_ptr<const PlannedWork> planned;  // null until the cache has read
    Waiters waiters;
    std::set<std::string> leaving;  // holders whose permits end when their instances are out
    bool is_stopped = false;
    Ages unreached_ages;
    coord::MetricSet metrics;
    coord::SkippedZnodes malformed{"agent.gate",
                                   metrics,
                                   "roster_gate_malformed_total",
                                   "Znodes with permits that were skipped."};
    coord::Mirror<HostPermits> mirror;
    std::set<std::string> withheld;  // znodes with permits that cannot be read
    coord::TreeCache cache;
    coord::Loop releasing{
        client.io(), "gate", {.pace = release_pace}, [this] {
            std::erase_if(leaving, [this](const auto& holder) { return release_if_out(holder); });
        }};
};

Gate::Gate(coord::Client& client, catalog::Catalog& catalog, GateOptions options)
    : state_(std::make_shared<State>(client, catalog, std::move(options))) {
    catalog.subscribe([weak = std::weak_ptr(state_)](const auto&) {
        if (const auto state = weak.lock()) state->review_leaving();
    });
}

Gate::~Gate() { stop(); }

void Gate::subscribe(Subscriber subscriber) {
    state_->subscribers.push_back(std::move(subscriber));
}

void Gate::start() {
    if (!state_->follows_all()) state_->cache.follow(escape_component(state_->options.node));
    state_->cache.start();
}

void Gate::stop() {
    state_->is_stopped = true;
    state_->cache.stop();
    state_->releasing.stop();
    state_->own->stop();
    state_->wake();
}

void Gate::on_session_state(coord::SessionState state) {
    if (state == coord::SessionState::connected) state_->own->refresh();
}

coord::Task<Verdict> Gate::take(Request request) {
    const auto state = state_;
    auto verdict = co_await state->take(request);
    state->waiters.note(request.permit, verdict, std::chrono::steady_clock::now());
    co_return verdict;
}

coord::Task<Verdict>
Gate::wait(Request request, std::chrono::milliseconds patience, Waiting waiting) {
    const auto state = state_;
    const auto deadline = std::chrono::steady_clock::now() + patience;
    // What ends at once, such as the permit of a job's last host, is not worth telling.
    for (bool is_first = true;; is_first = false) {
        auto verdict = co_await state->take(request);
        state->waiters.note(request.permit, verdict, std::chrono::steady_clock::now());
        if (verdict.may_go() || state->is_stopped || std::chrono::steady_clock::now() >= deadline)
            co_return verdict;
        if (!verdict.service.empty()) request.had_several.insert(verdict.service);
        if (!is_first && !waiting(verdict.why)) co_return verdict;
        co_await state->await_change();
    }
}

void Gate::seize(const Request& request) { state_->seize(request); }

void Gate::note_failure(const Permit& wanted, const std::string& why) {
    state_->waiters.note_failure(wanted, why, std::chrono::steady_clock::now());
}

bool Gate::renew(const std::string& holder, std::chrono::milliseconds lasts) {
    return state_->own->renew(holder, std::min<std::chrono::milliseconds>(lasts, permit_lasts_max));
}

void Gate::release(const std::string& holder) {
    state_->waiters.forget(holder);
    state_->leaving.erase(holder);
    state_->own->remove(holder);
}

void Gate::release_when_out(std::string holder) {
    state_->leaving.insert(std::move(holder));
    state_->releasing.wake();
}

void Gate::set_unmended(std::vector<std::string> services) {
    state_->own->set_unmended(std::move(services));
}

std::chrono::milliseconds Gate::time_left(const std::string& holder) const {
    return state_->own->time_left(holder);
}

const HostPermits& Gate::own() const { return state_->own->held(); }

Problems Gate::problems() const {
    return state_->waiters.problems(std::chrono::steady_clock::now());
}

std::vector<coord::Metric> Gate::metrics() const { return state_->metrics.read(); }

}  // namespace agent::gate
