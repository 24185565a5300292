#include "agent/discovery/registry/registrar.hpp"

#include "agent/discovery/expectations/failures.hpp"
#include "agent/discovery/registry/earlier_release.hpp"
#include "agent/discovery/registry/external_entries.hpp"
#include "agent/discovery/registry/local_services_file.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/log.hpp"
#include "coord/base/owner.hpp"
#include "coord/recipe/reconciler.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cassert>
#include <set>
#include <stdexcept>
#include <utility>

namespace agent::registry {
namespace {

namespace asio = boost::asio;

// The minimum interval between reports of all checks: there may be thousands.
constexpr std::chrono::milliseconds checks_told_every{50};

std::filesystem::path file_in(const std::filesystem::path& data_dir) {
    return data_dir.empty() ? data_dir : data_dir / "registrations.json";
}

Rejection not_committed(const std::string& what, const std::optional<NodeRecord>& namesake) {
    if (namesake) {
        return {Rejection::Kind::unavailable,
                what + " is accepted, but not written: the agent at " + namesake->address +
                    " has the same node name; rename or stop one of them"};
    }
    return {Rejection::Kind::unavailable,
            what + " is accepted, but the coordination core has not committed it yet; the agent "
                   "keeps trying"};
}

}  // namespace

struct Registrar::State : std::enable_shared_from_this<Registrar::State> {
    State(asio::io_context& io, coord::Client& of_agent, RegistrarOptions given)
        : options(std::move(given)),
          client(of_agent),
          registrations(options.node, options.services_max, options.checks_max, options.outputs),
          file(io,
               file_in(options.data_dir),
               [this](const auto& write) { registrations.each_line(write); }),
          earlier(io, options.data_dir),
          reconciler(
              io,
              client,
              {.session_percent = services_session_percent,
               .parent_mode = parent_mode,
               .logger = "agent.registrar",
               .claim = node_path(options.node.name),
               .on_rival = [this](const auto& mine,
                                  const auto& theirs) { note_namesake(mine, theirs); },
               .on_claimed = [this] { forget_namesake(); }},
              [this](const auto& path) { return wanted(path); },
              [this](const auto& path) {
                  registrations.confirm_gone(path);
                  write_lines(registrations.take_changes());
              }),
          drains(client,
                 options.node.name,
                 options.clock_ms,
                 [this](const auto& drained, const auto* changed) {
                     set_drained(drained, changed);
                     apply();
                     if (!drains.is_amending()) confirm_drains_soon();
                     if (!std::exchange(drained_known, true)) reconciler.on_session_state(session);
                 }),
          failures(client, options.node.name),
          checks_timer(io),
          outputs_timer(io),
          drains_timer(io) {
        add_write_metrics();
    }

    void add_write_metrics();
    void note_namesake(const std::string& mine, const std::string& theirs);
    void forget_namesake();
    std::optional<std::string> wanted(const std::string& path);
    void write_lines(const Changes& changes);
    void apply();
    void set_drained(const Drained& drained, const std::vector<std::string>* changed);
    [[nodiscard]] std::string path_of_service(const std::string& id) const;
    [[nodiscard]] std::string path_of_check(const std::string& id) const;
    coord::Task<Verdict> commit(Verdict refused, std::string path, std::string what);
    coord::Task<Verdict> keep();
    void tell_checks_soon();
    void confirm_drains_soon();
    void confirm_drains();
    void sync_outputs_later();

    RegistrarOptions options;
    coord::Client& client;
    coord::Owner owner;
    Registrations registrations;
    RegistrationsFile file;
    EarlierRelease earlier;
    coord::Reconciler reconciler;
    std::optional<NodeRecord> namesake;  // another live agent that holds our node's name
    Drains drains;
    expectations::FailureReports failures;
    bool is_shutting_down = false;
    asio::steady_timer checks_timer;
    asio::steady_timer outputs_timer;
    asio::steady_timer drains_timer;
    std::chrono::steady_clock::time_point saved_at;
    bool drains_confirmed = true;
    coord::SessionState session = coord::SessionState::connecting;
    // Nothing is written until then: a drained service must never appear in an answer.
    bool drained_known = false;
    std::set<std::string> late_reports;  // ids of checks whose reported health is not committed
    bool checks_told_soon = false;
    bool stopped = false;
    std::function<void(const std::vector<Check>&)> checks_changed;
    std::function<void(std::string_view path)> writes;
    std::function<void()> registered;
    std::function<void(const std::string&)> ttl_reported;
    coord::MetricSet metrics;
    coord::Gauge service_count{
        metrics, "roster_registrar_services", "Services registered with this agent."};
    coord::Gauge check_count{
        metrics, "roster_registrar_checks", "Checks registered with this agent."};
    coord::Fault unrestored{"agent.registrar", "registration_lost", coord::Severity::notice};
    coord::Counter rejected{metrics,
                            "roster_registrar_rejected_total",
                            "Registrations, deregistrations and check reports rejected."};
    coord::Counter outputs_cut{metrics,
                               "roster_registrar_outputs_cut_total",
                               "Outputs of checks cut short because all together are too large."};
    coord::Counter flips{
        metrics, "roster_registrar_check_flips_total", "Changes in the health of a check."};
    coord::Gauge name_taken{metrics,
                            "roster_registrar_name_taken",
                            "1 while another agent uses this node's name: nothing is registered."};
};

void Registrar::State::add_write_metrics() {
    using Kind = coord::MetricKind;
    const auto add = [this](Kind kind, const char* name, const char* help, const auto& count) {
        metrics.add({kind, name, help}, [&count] { return static_cast<double>(count.value()); });
    };
    const auto& counts = reconciler.counts();
    add(Kind::gauge,
        "roster_registrar_unsettled",
        "Znodes of this agent with a change that is not written yet.",
        counts.unsettled);
    add(Kind::counter,
        "roster_registrar_writes_total",
        "Znodes created, changed and removed.",
        counts.writes);
    add(Kind::counter,
        "roster_registrar_refused_total",
        "Writes refused by the ensemble; they are retried.",
        counts.refusals);
    add(Kind::counter,
        "roster_registrar_takeovers_total",
        "Znodes left by an earlier session of this agent and replaced.",
        counts.takeovers);
}

void Registrar::State::note_namesake(const std::string& mine, const std::string& theirs) {
    const auto own = decode_node(mine).value.value_or(NodeRecord());
    const auto other = decode_node(theirs).value.value_or(NodeRecord());
    if (!namesake || namesake->id != other.id) {
        const auto* const why =
            own.id == other.id
                ? "this agent's data directory is a copy of a running agent's: "
                  "nothing is registered here. On the clone, stop the agent, empty "
                  "its data directory, change the host's name, and start it again"
                : "another agent has this node's name: nothing is registered until its session "
                  "ends";
        coord::logger("agent.registrar")
            .error("{} node={} its_address={} its_id={}", why, own.name, other.address, other.id);
    }
    namesake = other;
    name_taken.set(true);
}

void Registrar::State::forget_namesake() {
    if (!namesake) return;
    coord::logger("agent.registrar")
        .info("the node's name is free: registering path={} was_of={}",
              node_path(options.node.name),
              namesake->address);
    namesake.reset();
    name_taken.set(false);
}

// Writes the file first: if the agent is killed, the file must not be older than the znode.
std::optional<std::string> Registrar::State::wanted(const std::string& path) {
    auto content = registrations.znode(path);
    auto changes = registrations.take_changes();
    assert(changes.paths.empty());
    write_lines(changes);
    return content;
}

// If a full disk or a crash interrupts this, only checks without a service are left over, and
// restore() drops them. Keys are sorted, so checks come before services.
void Registrar::State::write_lines(const Changes& changes) {
    for (auto key = changes.keys.rbegin(); key != changes.keys.rend(); ++key)
        if (!registrations.line(*key)) file.erase(*key);
    for (const auto& key : changes.keys)
        if (const auto line = registrations.line(key)) file.put(key, *line);
}

// Writes all changes of the registrations.
void Registrar::State::apply() {
    const auto changes = registrations.take_changes();
    write_lines(changes);
    for (const auto& path : changes.paths) {
        if (writes) writes(path);
        reconciler.changed(path);
    }
    if (changes.checks) {
        std::erase_if(late_reports,
                      [&](const auto& id) { return !registrations.checks().contains(id); });
        tell_checks_soon();
    }
    service_count.set(registrations.services().size());
    check_count.set(registrations.checks().size());
}

void Registrar::State::set_drained(const Drained& drained,
                                   const std::vector<std::string>* changed) {
    constexpr std::size_t few = 10;
    const bool is_simple = changed != nullptr && changed->size() <= few &&
                           std::find(changed->begin(), changed->end(), "") == changed->end();
    if (!is_simple) return registrations.set_drained(drained);
    for (const auto& id : *changed) registrations.set_drained(id, drained.find(id));
}

// Empty for an unknown service.
std::string Registrar::State::path_of_service(const std::string& id) const {
    const auto service = registrations.services().find(id);
    return service == registrations.services().end() ? "" : registrations.path_of(service->second);
}

// The znode that holds the check; the node's for an unknown check.
std::string Registrar::State::path_of_check(const std::string& id) const {
    const auto check = registrations.checks().find(id);
    if (check == registrations.checks().end()) return registrations.own_path();
    const auto& service_id = check->second.definition.service_id;
    if (service_id.empty()) return registrations.own_path();
    return registrations.path_of(registrations.services().at(service_id));
}

// Completes once the change is on disk, and `path` is in the ensemble.
coord::Task<Verdict> Registrar::State::commit(Verdict refused, std::string path, std::string what) {
    const auto self = shared_from_this();
    if (refused) {
        rejected.add();
        co_return refused;
    }
    apply();
    reconciler.compare(path);  // Even without a change, success means that the znode exists.
    if (auto failed = co_await keep()) co_return failed;
    if (co_await reconciler.reached(path, options.patience)) co_return std::nullopt;
    if (!reconciler.crowded_out().contains(path)) co_return not_committed(what, namesake);
    co_return Rejection{
        Rejection::Kind::unavailable,
        what + " is accepted, but not written: " + std::string(coord::session_is_full)};
}

coord::Task<Verdict> Registrar::State::keep() {
    const auto self = shared_from_this();
    const auto kept = co_await file.durable();
    if (kept) co_return Verdict{};
    co_return Rejection{Rejection::Kind::unavailable,
                        "registered, but not stored for a restart: " +
                            file_in(options.data_dir).string() + ": " + kept.error().message()};
}

void Registrar::State::tell_checks_soon() {
    if (!checks_changed || std::exchange(checks_told_soon, true)) return;
    // The first report comes in the next turn of the event loop; later ones wait for the timer.
    checks_timer.async_wait([weak = weak_from_this()](const coord::Error&) {
        const auto self = weak.lock();
        if (!self || self->stopped) return;
        self->checks_told_soon = false;
        self->checks_timer.expires_after(checks_told_every);
        std::vector<Check> all;
        all.reserve(self->registrations.checks().size());
        for (const auto& [id, check] : self->registrations.checks()) all.push_back(check);
        self->checks_changed(all);
    });
}

void Registrar::State::sync_outputs_later() {
    outputs_timer.expires_after(options.output_sync_interval);
    outputs_timer.async_wait([weak = weak_from_this()](const coord::Error& cancelled) {
        const auto self = weak.lock();
        if (cancelled || !self || self->stopped) return;
        for (const auto& path : self->registrations.take_stale_outputs())
            self->reconciler.changed(path);
        self->reconciler.compare();
        self->sync_outputs_later();
    });
}

// ---- public functions

// These lines have the whole list, so they are written at most once a second.
void Registrar::State::confirm_drains_soon() {
    if (!std::exchange(drains_confirmed, false)) return;
    drains_timer.expires_after(std::chrono::seconds(1));
    drains_timer.async_wait([weak = weak_from_this()](const auto& cancelled) {
        const auto state = weak.lock();
        if (!cancelled && state) state->confirm_drains();
    });
}

void Registrar::State::confirm_drains() {
    if (std::exchange(drains_confirmed, true)) return;
    earlier.confirm(registrations.drained());
    registrations.list_drains();
    write_lines(registrations.take_changes());
}

Registrar::Registrar(asio::io_context& io, coord::Client& client, RegistrarOptions options)
    : state_(std::make_shared<State>(io, client, std::move(options))) {
    assert(state_->options.clock_ms);
}

Registrar::~Registrar() { stop(); }

void Registrar::start() {
    auto& state = *state_;
    assert(state.owner.here());
    std::error_code missing;
    const auto saved = std::filesystem::last_write_time(file_in(state.options.data_dir), missing);
    if (!missing)
        state.saved_at = std::chrono::steady_clock::now() - (decltype(saved)::clock::now() - saved);
    const auto lines = state.file.load();
    state.drained_known = !lines.empty();
    for (const auto& fault : state.registrations.restore(lines))
        state.unrestored.raise(fmt::format("registration not restored why=\"{}\"", fault),
                               std::chrono::hours(1));
    // Before the first comparison: after a restart the znodes of the session may still exist.
    auto changes = state.registrations.take_changes();
    for (const auto& path : changes.paths) {
        if (state.writes) state.writes(path);
        state.reconciler.restored(path);
    }
    if (auto change = state.earlier.take_over(lines)) {
        state.registrations.set_drained(change->after);
        state.drains.amend(std::move(*change));
    }
    if (!state.options.moved_from.empty()) state.registrations.move_from(state.options.moved_from);
    state.write_lines(changes);
    state.apply();
    state.service_count.set(state.registrations.services().size());
    state.check_count.set(state.registrations.checks().size());
    if (!lines.empty())
        coord::logger("agent.registrar")
            .info("registrations restored services={} checks={}",
                  state.registrations.services().size(),
                  state.registrations.checks().size());
    state.tell_checks_soon();
    state.sync_outputs_later();
    state.drains.start();
}

coord::Task<void> Registrar::stop(host::Ending) {
    co_await state_->drains.finish(std::chrono::seconds(1));
    stop();
}

void Registrar::stop() {
    state_->stopped = true;
    state_->checks_timer.cancel();
    state_->outputs_timer.cancel();
    state_->drains_timer.cancel();
    state_->confirm_drains();
    state_->drains.stop();
    state_->failures.stop();
    state_->reconciler.stop();
}

coord::Task<bool> Registrar::withdraw() {
    return state_->reconciler.withdraw(state_->registrations.farewell());
}

void Registrar::on_session_state(coord::SessionState session) {
    state_->session = session;
    state_->failures.on_session_state(session);
    state_->registrations.set_room(state_->client.ephemeral_room(services_session_percent));
    if (state_->drained_known) state_->reconciler.on_session_state(session);
}

// No default argument: g++ 12 destroys it twice within a co_await.
coord::Task<Verdict>
Registrar::register_service(ServiceDefinition service, Source source, bool replace_checks) {
    return register_service(std::move(service), source, replace_checks, Owner());
}

coord::Task<Verdict> Registrar::register_service(ServiceDefinition service,
                                                 Source source,
                                                 bool replace_checks,
                                                 Owner owner) {
    const auto state = state_;
    assert(state->owner.here());
    complete(service);
    const auto id = service.id;
    const auto what = "service \"" + id + "\"";
    const auto path = instance_path(service.name, id, state->options.node.name);
    auto refused = state->registrations.refuse_user(service, owner);
    if (!refused)
        refused = state->registrations.put_service(
            std::move(service), source, replace_checks, state->options.clock_ms());
    if (!refused) state->registrations.set_owner(id, std::move(owner));
    if (state->registered) state->registered();
    co_return co_await state->commit(std::move(refused), path, what);
}

coord::Task<Verdict> Registrar::deregister_service(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    const auto drained = state->registrations.drained().find(id);
    auto verdict = co_await withdraw_service(id);
    if (!drained || verdict) co_return verdict;
    const DrainTarget target{state->options.node.name, id};
    co_return co_await state->drains.set(target, std::nullopt);
}

coord::Task<Verdict> Registrar::withdraw_service(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    // Units and programs stop before the agent does.
    if (state->is_shutting_down) report_failure(id, "its host was shut down");
    const auto path = state->path_of_service(id);
    auto refused = state->registrations.remove_service(id);
    co_return co_await state->commit(
        std::move(refused), path, "the deregistration of service \"" + id + "\"");
}

void Registrar::report_failure(const std::string& id, std::string why) {
    const auto found = services().find(id);
    if (found == services().end()) return;
    const auto& service = found->second;
    state_->failures.add(service.definition.name,
                         {service.registered_ms, std::move(why)},
                         state_->options.clock_ms());
}

coord::Task<Verdict> Registrar::drain(DrainTarget target, std::optional<Drain> drain) {
    const auto state = state_;
    assert(state->owner.here());
    const auto& here = state->options.node.name;
    if (target.node.empty()) target.node = here;
    const auto& id = target.service_id;
    const auto path = id.empty() ? state->registrations.own_path() : state->path_of_service(id);
    const bool is_here = target.node == here;
    if (is_here && path.empty() && !state->registrations.drained().find(id)) {
        state->rejected.add();
        co_return state->registrations.remove_service(id);  // Rejects the unknown id.
    }
    auto refused = co_await state->drains.set(target, std::move(drain));
    if (!is_here || path.empty()) co_return refused;
    const std::string what =
        id.empty() ? "the drain of the host" : "the drain of service \"" + id + "\"";
    co_return co_await state->commit(std::move(refused), path, what);
}

coord::Task<Verdict> Registrar::drain_for_shutdown(std::optional<Drain> drain) {
    const auto state = state_;
    assert(state->owner.here());
    state->is_shutting_down = drain.has_value();
    state->registrations.set_shutdown(std::move(drain));
    co_return co_await state->commit(
        Verdict(), state->registrations.own_path(), "the drain of the host");
}

coord::Task<Verdict> Registrar::register_check(CheckDefinition check, Source source) {
    const auto state = state_;
    assert(state->owner.here());
    const auto id = check.id.empty() ? check.name : check.id;
    auto refused =
        state->registrations.put_check(std::move(check), source, state->options.clock_ms());
    co_return co_await state->commit(
        std::move(refused), state->path_of_check(id), "check \"" + id + "\"");
}

coord::Task<Verdict> Registrar::deregister_check(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    auto path = state->path_of_check(id);
    auto refused = state->registrations.remove_check(id);
    co_return co_await state->commit(
        std::move(refused), std::move(path), "the deregistration of check \"" + id + "\"");
}

coord::Task<Verdict> Registrar::report_ttl(std::string id, CheckStatus status) {
    const auto state = state_;
    assert(state->owner.here());
    const auto found = state->registrations.checks().find(id);
    if (found == state->registrations.checks().end()) {
        state->rejected.add();
        co_return state->registrations.remove_check(id);  // Rejects the unknown id.
    }
    if (found->second.definition.kind != CheckKind::ttl) {
        state->rejected.add();
        co_return Rejection{Rejection::Kind::wrong_kind,
                            "CheckID \"" + id + "\" does not have associated TTL"};
    }
    auto path = state->path_of_check(id);
    status.output.resize(std::min(status.output.size(), found->second.definition.output_bytes_max));
    const bool flips = found->second.status.health != status.health;
    state->registrations.restart_ttl(id, state->options.clock_ms());
    set_check_status(id, std::move(status));
    state->apply();
    if (state->ttl_reported) state->ttl_reported(id);
    const bool is_late = state->late_reports.contains(id);
    if (!flips && !is_late) co_return Verdict{};
    const auto patience = flips ? state->options.patience : std::chrono::milliseconds(0);
    const bool is_seen = co_await state->reconciler.reached(std::move(path), patience);
    if (is_seen) {
        state->late_reports.erase(id);
        co_return Verdict{};
    }
    if (state->registrations.checks().contains(id)) state->late_reports.insert(id);
    co_return not_committed("the status of check \"" + id + "\"", state->namesake);
}

coord::Task<Verdict> Registrar::apply_config(std::vector<ServiceDefinition> services,
                                             std::vector<CheckDefinition> node_checks,
                                             Undeclared undeclared) {
    const auto state = state_;
    assert(state->owner.here());
    auto refused = state->registrations.apply_config(
        std::move(services), std::move(node_checks), state->options.clock_ms(), undeclared);
    if (refused) state->rejected.add();
    if (state->registered) state->registered();
    state->apply();
    const auto failed = co_await state->keep();
    if (!refused && !state->registrations.fits_room()) {
        refused = Rejection{Rejection::Kind::limit,
                            "not all services are written: " + std::string(coord::session_is_full)};
    }
    co_return refused ? refused : failed;
}

coord::Task<Verdict> Registrar::register_external(std::optional<NodeRecord> node,
                                                  std::optional<InstanceRecord> instance,
                                                  std::vector<Check> checks) {
    const auto state = state_;
    assert(state->owner.here());
    if (instance && instance->registered_ms == 0)
        instance->registered_ms = state->options.clock_ms();
    auto verdict = co_await put_external(
        state->client, std::move(node), std::move(instance), std::move(checks));
    if (verdict) state->rejected.add();
    co_return verdict;
}

coord::Task<Verdict>
Registrar::deregister_external(std::string node, std::string service_id, std::string check_id) {
    const auto state = state_;
    assert(state->owner.here());
    auto verdict = co_await remove_external(
        state->client, std::move(node), std::move(service_id), std::move(check_id));
    if (verdict) state->rejected.add();
    co_return verdict;
}

void Registrar::set_check_status(const std::string& check_id, CheckStatus status) {
    auto& state = *state_;
    assert(state.owner.here());
    const auto health = status.health;
    const auto bytes = status.output.size();
    const auto line = status.output.substr(0, status.output.find('\n'));
    using Change = Registrations::StatusChange;
    const auto change = state.registrations.set_status(check_id, std::move(status));
    const auto& checks = state.registrations.checks();
    if (const auto check = checks.find(check_id); check != checks.end()) {
        if (check->second.status.output.size() < bytes) state.outputs_cut.add();
    }
    if (change == Change::health) {
        state.flips.add();
        coord::logger("agent.registrar")
            .info("check flipped check={} to={} output=\"{}\"", check_id, format(health), line);
    }
    if (change == Change::health || change == Change::first_output) state.apply();
}

void Registrar::on_write(std::function<void(std::string_view path)> told) {
    state_->writes = std::move(told);
}

void Registrar::on_checks_changed(std::function<void(const std::vector<Check>&)> told) {
    state_->checks_changed = std::move(told);
}

std::chrono::milliseconds Registrar::ttl_left(const std::string& check_id) const {
    return state_->registrations.ttl_left(check_id, state_->options.clock_ms());
}

void Registrar::on_ttl_reported(std::function<void(const std::string&)> told) {
    state_->ttl_reported = std::move(told);
}

void Registrar::set_problems(Problems problems, std::map<std::string, std::string> conditions) {
    state_->registrations.set_problems(std::move(problems), std::move(conditions));
    state_->apply();
}

void Registrar::set_awaiting_files(std::map<std::string, std::string> reasons) {
    state_->registrations.set_awaiting_files(std::move(reasons));
    state_->apply();
}

void Registrar::set_unreachable(const std::string& id,
                                std::string reason,
                                std::chrono::milliseconds start_period) {
    state_->registrations.set_unreachable(id, std::move(reason), start_period);
    state_->apply();
}

void Registrar::set_seen_port(const std::string& id, SeenPort seen) {
    auto& registrations = state_->registrations;
    const auto& service = services().at(id);
    const bool expires = seen.has_expired && !service.seen_port.has_expired;
    if (expires && !drained().host && !drained().find(id))
        report_failure(id,
                       "nothing listened on its port " + std::to_string(service.definition.port));
    if (expires && service.source == Source::api)
        registrations.remove_service(id);
    else
        registrations.set_seen_port(id, seen);
    state_->apply();
}

void Registrar::expect_restart(const std::string& id) { state_->registrations.expect_restart(id); }

void Registrar::on_registered(std::function<void()> told) { state_->registered = std::move(told); }

std::set<std::string> Registrar::checks_of(const std::string& service_id) const {
    return state_->registrations.checks_of(service_id);
}

const std::map<std::string, LocalService>& Registrar::services() const {
    return state_->registrations.services();
}

const std::map<std::string, Check>& Registrar::checks() const {
    return state_->registrations.checks();
}

std::chrono::steady_clock::time_point Registrar::saved_at() const { return state_->saved_at; }

const NodeRecord& Registrar::node() const { return state_->registrations.node(); }

const Drained& Registrar::drained() const { return state_->registrations.drained(); }

bool Registrar::has_drains(const std::string& node) const { return state_->drains.has(node); }

Health Registrar::service_health(const std::string& id) const {
    return state_->registrations.service_health(id);
}

bool Registrar::settled() const { return state_->reconciler.settled(); }

Problems Registrar::problems() const {
    if (const auto& other = state_->namesake)
        return {{.name = "node_name_taken",
                 .text = "nothing is registered: the agent at " + other->address +
                         " has this host's name",
                 .next = "roster members"}};
    const auto why = state_->reconciler.find_refusal();
    if (why.empty()) return {};
    return {{.name = "registration_refused",
             .text = "the core does not take all of its registrations: " + why}};
}

std::vector<coord::Metric> Registrar::metrics() const {
    auto metrics = state_->metrics.read();
    append(metrics, state_->drains.metrics());
    return metrics;
}

}  // namespace agent::registry
