#include "modules/fleet/jobs/job_engine.hpp"

#include "agent/base/model/field_json.hpp"
#include "coord/base/uuid.hpp"
#include "coord/recipe/update_znode.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/dispatcher.hpp"
#include "modules/fleet/jobs/host_choice.hpp"
#include "modules/fleet/jobs/job_cache.hpp"
#include "modules/fleet/jobs/own_progress.hpp"
#include "modules/fleet/jobs/stuck_jobs.hpp"
#include "modules/fleet/jobs/task_receiver.hpp"

#include <algorithm>
#include <cassert>
#include <map>
#include <utility>

namespace agent::jobs {
namespace {

constexpr std::size_t running_jobs_max = 32;
constexpr int submit_attempts_max = 10;

JobAnswer refuse(Refusal refusal, std::string why) { return {refusal, std::move(why)}; }

JobAnswer refuse_without_core() {
    return refuse(Refusal::unavailable, "the core has not answered: see 'roster status'");
}

// Fails if the new job must wait for others.
coord::Fallible admit_job(const JobIndex& index, const JobRequest& request) {
    std::size_t running = 0;
    for (const auto& [number, entry] : index.jobs()) {
        if (!entry.is_running()) continue;
        ++running;
        const auto& other = entry.job->value;
        if (request.is_exclusive && other.kind == request.job.kind &&
            other.name == request.job.name)
            return coord::failure("job " + std::to_string(number) + " of " + other.by +
                                  " is still running for \"" + other.name + "\"");
    }
    if (running < running_jobs_max) return {};
    return coord::failure(std::to_string(running) +
                          " jobs are running: wait for one, or cancel it");
}

}  // namespace

struct JobEngine::State {
    State(coord::Client& of_agent, const catalog::Catalog& known, JobEngineOptions given)
        : client(of_agent),
          catalog(known),
          options(std::move(given)),
          receiver(
              client,
              {options.node, [this] { return knows_hosts; }, [this] { return check_enabled(); }}),
          progress(client, options.node, [this](auto number) {
              return receiver.is_performing(number);
          }) {
        if (options.is_server) {
            cache.emplace(client, options.clock_ms);
            cache->subscribe([this] { wake_dispatcher(); });
        }
    }

    void wake_dispatcher() {
        if (dispatcher) dispatcher->wake();
    }

    void take(const catalog::Change<catalog::NodeView>& change) {
        const auto& record = (change.after ? change.after : change.before)->record;
        if (change.after && !record.raft_id.empty())
            servers[record.name] = change.after;
        else
            servers.erase(record.name);
    }

    coord::Fallible check_enabled() const {
        if (!cache && !options.is_member)
            return coord::failure(
                "jobs are off, because every client of this ensemble could submit a job: jobs need "
                "Roster's own core, and hosts that have joined it with 'roster join'");
        if (!options.is_guarded())
            return coord::failure(
                "jobs are off, because anyone could submit a job: set access_control = \"on\" on " +
                options.node);
        for (const auto& [name, server] : servers) {
            if (!knows_jobs(server->record.version))
                return coord::failure("jobs are off until all servers are upgraded: " + name +
                                      " would let any host submit a job");
        }
        return {};
    }

    [[nodiscard]] Presence find_host(const std::string& host) const {
        const auto node = catalog.find_node(host);
        if (!node || node->record.external) return Presence::away;
        return knows_jobs(node->record.version) ? Presence::there : Presence::earlier_release;
    }

    [[nodiscard]] bool is_forgotten(const std::string& host) const {
        const auto is_it = [&host](const auto& one) { return one.node == host; };
        return hosts.more == 0 && find_host(host) == Presence::away &&
               std::none_of(hosts.absent.begin(), hosts.absent.end(), is_it);
    }

    [[nodiscard]] bool reboots(const std::string& host, const Job& job) const {
        const auto& all = cache->index().offers();
        const auto found = all.find(host);
        const auto is_it = [&](const Offer& offer) {
            return offer.reboots && offer.kind == job.kind && offer.name == job.name;
        };
        return found != all.end() &&
               std::any_of(found->second.offers.begin(), found->second.offers.end(), is_it);
    }

    // Asks what the chosen hosts offer. In a real run, each host decides for itself.
    [[nodiscard]] std::optional<std::string> predict_refusal(const Job& job) const {
        if (job.kind != command_kind) return std::nullopt;
        const auto& all = cache->index().offers();
        for (const auto& host : job.hosts) {
            const auto found = all.find(host);
            if (found == all.end()) continue;
            for (const auto& offer : found->second.offers) {
                if (offer.kind != job.kind || offer.name != job.name) continue;
                const auto allowed = allow_command({{.name = offer.name, .params = offer.params}},
                                                   {.command = job.name, .params = job.params});
                if (!allowed.value) return host + " would refuse it: " + allowed.error;
            }
        }
        return std::nullopt;
    }

    [[nodiscard]] JobAnswer choose(const JobRequest& request) const {
        catalog::SavedCatalog all;
        catalog.save(all);
        Fleet fleet{all, hosts.absent};
        if (request.only_offering)
            fleet.is_eligible = [&](const auto& host) {
                return cache->index().is_offered(host, request.job);
            };
        fleet.reboots = [&](const auto& host) { return reboots(host, request.job); };
        fleet.find_expected = [this](const auto& service) {
            const auto found = expected.find(fold_case(service));
            return found == expected.end()
                       ? 0U
                       : found->second->expectation.number_for_gate(options.clock_ms());
        };
        auto addressed = address(request.job, request.targets, fleet);
        if (!addressed.value) return refuse(Refusal::invalid, std::move(addressed.error));
        auto& job = *addressed.value;
        job.id = coord::random_uuid();
        job.by = valid_utf8(job.by, why_bytes_max);
        job.reason = valid_utf8(job.reason, why_bytes_max);
        if (encode(job).size() > job_bytes_max)
            return refuse(Refusal::invalid, "the job is too large: choose fewer hosts");
        if (auto why = request.targets.is_dry_run ? predict_refusal(job) : std::nullopt)
            return refuse(Refusal::invalid, std::move(*why));
        return {.job = std::move(job)};
    }

    coord::Task<bool> catch_up() {
        const auto synced = co_await client.sync(std::string(jobs_root));
        if (!synced) co_return false;
        co_return co_await cache->catch_up();
    }

    coord::Task<JobAnswer> submit(JobRequest request) {
        if (const auto enabled = check_enabled(); enabled.failed())
            co_return refuse(Refusal::off, enabled.why());
        if (!knows_hosts) co_return refuse_without_core();
        if (!co_await catch_up()) co_return refuse_without_core();
        auto answer = choose(request);
        if (answer.refusal != Refusal::none || request.targets.is_dry_run) co_return answer;
        for (int attempt = 0; attempt < submit_attempts_max; ++attempt) {
            // The agent that creates the next number has seen all jobs before it.
            const auto& jobs = cache->index().jobs();
            if (const auto admitted = admit_job(cache->index(), request); admitted.failed())
                co_return refuse(Refusal::conflict, admitted.why());
            answer.number = jobs.empty() ? 1 : jobs.rbegin()->first + 1;
            auto ops = request.with;
            ops.insert(ops.begin(), coord::CreateOp{job_path(answer.number), encode(answer.job)});
            const auto done = co_await coord::commit(client, std::move(ops), request.note);
            const bool is_current = co_await catch_up();
            // The job may be there although the reply was lost.
            const auto* const entry = cache->index().find(answer.number);
            const auto error = coord::error_of(done);
            if (!error || (entry != nullptr && entry->job->value.id == answer.job.id))
                co_return answer;
            if (!is_current)
                co_return refuse(
                    Refusal::unavailable,
                    "the core has not answered, so the job may or may not run: look at "
                    "'roster jobs' before you repeat it");
            if (entry == nullptr && error != coord::Errc::connection_loss)
                co_return refuse(coord::is_conflict(error) ? Refusal::conflict
                                                           : Refusal::unavailable,
                                 "the core has refused the job: " + error.message());
        }
        co_return refuse(Refusal::conflict, "too many jobs are submitted at once: try again");
    }

    coord::Task<JobAnswer> cancel(Number number, std::string by, coord::Note note) {
        JobAnswer answer{.number = number};
        const auto edit = [&](std::optional<std::string>& content, const coord::Stat&) {
            auto read = decode_job(content.value_or(""));
            const auto title = "job " + std::to_string(number);
            if (!read.value) {
                answer = refuse(Refusal::missing, "there is no " + title);
            } else if (read.value->state != JobState::running) {
                answer =
                    refuse(Refusal::conflict,
                           title + " has already ended: " + std::string(word(read.value->state)));
            } else {
                answer.job = std::move(*read.value);
                if (answer.job.cancelled_by.empty())
                    answer.job.cancelled_by = valid_utf8(by, why_bytes_max);
                content = encode(answer.job);
            }
        };
        const auto error = co_await coord::update_znode(
            client, job_path(number), edit, coord::CreateMode::persistent, std::move(note));
        co_return error ? refuse_without_core() : answer;
    }

    coord::Client& client;
    const catalog::Catalog& catalog;
    const JobEngineOptions options;
    // On servers: by service, in lower case.
    std::map<std::string, std::shared_ptr<const expectations::StoredExpectation>> expected;
    bool knows_hosts = false;  // the catalog is up to date
    std::map<std::string, std::shared_ptr<const catalog::NodeView>> servers;
    bulletins::HostsBulletin hosts;
    TaskReceiver receiver;
    OwnProgress progress;
    std::optional<JobCache> cache;         // on a server
    std::optional<Dispatcher> dispatcher;  // on the master
};

JobEngine::JobEngine(coord::Client& client,
                     const catalog::Catalog& catalog,
                     JobEngineOptions options)
    : state_(std::make_shared<State>(client, catalog, std::move(options))) {}
JobEngine::~JobEngine() = default;

void JobEngine::add(const std::string& kind, TaskHandler& handler) {
    state_->receiver.add(kind, handler);
}
void JobEngine::offer(const std::string& kind, std::vector<Offer> offers) {
    state_->receiver.offer(kind, std::move(offers));
}

// On an ensemble of others, it writes nothing but progress.
void JobEngine::start() {
    if (state_->cache) state_->cache->start();
    if (state_->cache || state_->options.is_member) state_->receiver.start();
}

void JobEngine::stop() {
    end();
    state_->receiver.stop();
    state_->progress.stop();
    if (state_->cache) state_->cache->stop();
}

void JobEngine::on_session_state(coord::SessionState state) {
    state_->receiver.on_session_state(state);
    state_->progress.on_session_state(state);
}

void JobEngine::publish(const catalog::Publication& publication) {
    for (const auto& change : publication.nodes) state_->take(change);
    const bool knew =
        std::exchange(state_->knows_hosts, publication.synced && publication.connected);
    if (publication.nodes.empty() && knew == state_->knows_hosts) return;
    state_->receiver.look();
    state_->wake_dispatcher();
}

void JobEngine::publish(const expectations::Expectations& expectations) {
    if (!state_->cache) return;
    for (const auto& [before, after] : expectations.changes) {
        if (before) state_->expected.erase(fold_case(before->service));
        if (after && (after->expectation.number() || after->expectation.lost_ms != 0))
            state_->expected[fold_case(after->service)] = after;
    }
}

void JobEngine::publish(const bulletins::Bulletins& bulletins) { state_->hosts = bulletins.hosts; }

void JobEngine::begin(coord::Zxid fence) {
    if (!state_->cache) return;
    DispatcherOptions options{
        [state = state_.get()](const auto& host) { return state->find_host(host); },
        [state = state_.get()] { return state->knows_hosts; },
        state_->options.clock_ms,
        [state = state_.get()](const auto& host) { return state->is_forgotten(host); }};
    state_->dispatcher.emplace(state_->client, *state_->cache, fence, std::move(options));
}

void JobEngine::end() { state_->dispatcher.reset(); }

coord::Fallible JobEngine::check_enabled() const { return state_->check_enabled(); }

coord::Task<JobAnswer> JobEngine::submit(JobRequest request) {
    assert(state_->cache);
    return state_->submit(std::move(request));
}

coord::Task<JobAnswer> JobEngine::cancel(Number number, std::string by, coord::Note note) {
    assert(state_->cache);
    return state_->cancel(number, std::move(by), std::move(note));
}

JobCache* JobEngine::cache() const { return state_->cache ? &*state_->cache : nullptr; }
bool JobEngine::has_left(const std::string& host) const {
    const auto& absent = state_->hosts.absent;
    const auto is_revoked = [&host](const auto& one) {
        return one.node == host && one.why == bulletins::Absence::revoked;
    };
    return state_->is_forgotten(host) || (state_->find_host(host) == Presence::away &&
                                          std::any_of(absent.begin(), absent.end(), is_revoked));
}
bool JobEngine::is_performing(Number number) const {
    return state_->receiver.is_performing(number);
}
OwnProgress& JobEngine::progress() const { return state_->progress; }

Problems JobEngine::problems() const {
    auto all = state_->progress.problems();
    if (state_->dispatcher && state_->knows_hosts)
        add_problems(all,
                     find_stuck_jobs(state_->cache->index(),
                                     std::chrono::steady_clock::now(),
                                     state_->options.clock_ms()));
    return all;
}

std::vector<coord::Metric> JobEngine::metrics() const {
    auto all = state_->receiver.metrics();
    if (state_->cache) append(all, state_->cache->metrics());
    return all;
}

}  // namespace agent::jobs
