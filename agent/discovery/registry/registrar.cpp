#include "agent/discovery/registry/registrar.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/discovery/registry/external_entries.hpp"
#include "agent/discovery/registry/registrar_state.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace agent::registry {

Registrar::Registrar(boost::asio::io_context& io,
                     host::Threads& threads,
                     coord::Client& client,
                     RegistrarOptions options)
    : state_(std::make_shared<State>(io, threads, client, std::move(options))) {
    assert(state_->options.clock_ms);
}

// NOLINTNEXTLINE(bugprone-exception-escape): a shared_ptr owns each state that stop() uses.
Registrar::~Registrar() { stop(); }

void Registrar::start() {
    auto& state = *state_;
    assert(state.owner.here());
    const host::SavedTime now{state.options.clock_ms(), state.options.boot_clock()};
    const auto saved = host::last_written(state.file_path());
    state.saved_at = std::chrono::steady_clock::now() - saved.age_at(now);
    state.has_booted = saved.is_of_earlier_boot(now);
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
    state.tell_checks_soon(std::move(changes.checks));
    if (auto change = state.earlier.take_over(lines)) {
        state.registrations.set_drained(change->after);
        state.drains.amend(std::move(*change));
        state.ending_drains.wake();
    }
    if (!state.options.moved_from.empty()) state.registrations.move_from(state.options.moved_from);
    state.unwritten = std::move(changes.keys);
    state.apply();
    if (!lines.empty())
        coord::logger("agent.registrar")
            .info("registrations restored services={} checks={}",
                  state.registrations.services().size(),
                  state.registrations.checks().size());
    state.syncing_outputs.wake_after(state.options.output_sync_interval);
    state.drains.start(state.registrations.drained(), state.options.saved_at);
}

coord::Task<void> Registrar::stop(host::Ending) {
    co_await state_->drains.finish(std::chrono::seconds(1));
    stop();
}

void Registrar::stop() {
    state_->telling_checks.stop();
    state_->syncing_outputs.stop();
    state_->confirming_drains.stop();
    state_->ending_drains.stop();
    state_->raising_weights.stop();
    state_->confirm_drains();
    state_->drains.stop();
    state_->failures.stop();
    state_->conflict.stop();
    state_->reconciler.stop();
}

coord::Task<bool> Registrar::withdraw() {
    return state_->reconciler.withdraw(state_->registrations.farewell(state_->host_stays_up));
}

void Registrar::note_host_stays_up() { state_->host_stays_up = true; }

void Registrar::on_session_state(coord::SessionState session) {
    state_->session = session;
    state_->conflict.on_session_state(session);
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
    co_return co_await state->commit(std::move(refused), path, what);
}

coord::Task<Verdict> Registrar::deregister_service(std::string id) {
    const auto state = state_;
    assert(state->owner.here());
    const auto drained = state->registrations.drained().find(id);
    auto verdict = co_await withdraw_service(id);
    if (!drained) co_return verdict;
    if (!verdict) co_return co_await state->drain_here(std::move(id), std::nullopt);
    if (verdict->kind == Rejection::Kind::unavailable) state->drain_without_core(id, std::nullopt);
    co_return verdict;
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
    if (state_->failing) state_->failing({.service_id = id, .end = why});
    state_->failures.add(service.definition.name, {service.registered_ms, std::move(why)});
}

coord::Task<Verdict> Registrar::drain(DrainTarget target, std::optional<TimedDrain> drain) {
    const auto state = state_;
    assert(state->owner.here());
    if (drain) drain->reason = valid_utf8(drain->reason, reason_bytes_max);
    if (drain) drain->by = valid_utf8(drain->by, reason_bytes_max);
    if (!target.node.empty() && target.node != state->options.node.name)
        co_return co_await state->drains.set(std::move(target), std::move(drain));
    const auto& id = target.service_id;
    // The drain would take the other host's instances out.
    if (const auto why = state->conflict.describe(); !why.empty())
        co_return Rejection{Rejection::Kind::unavailable, "nothing is registered here: " + why};
    if (!id.empty() && !services().contains(id) && !drained().find(id)) {
        state->rejected.add();
        co_return state->registrations.remove_service(id);  // Rejects the unknown id.
    }
    co_return co_await state->drain_here(id, std::move(drain));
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
    const bool flips = would_flip(found->second, status.health);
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
    co_return state->not_committed("the status of check \"" + id + "\"");
}

coord::Task<Verdict> Registrar::apply_config(std::vector<ServiceDefinition> services,
                                             std::vector<CheckDefinition> node_checks,
                                             Undeclared undeclared) {
    const auto state = state_;
    assert(state->owner.here());
    auto refused = state->registrations.apply_config(
        std::move(services), std::move(node_checks), state->options.clock_ms(), undeclared);
    if (refused) state->rejected.add();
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
        state->client, state->tag_answers, std::move(node), std::move(instance), std::move(checks));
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

coord::Task<Verdict> Registrar::set_external(std::string path,
                                             std::optional<InstanceRecord> instance) {
    assert(state_->owner.here());
    if (instance) {
        instance->datacenter = node().datacenter;
        instance->registered_ms = state_->options.clock_ms();
    }
    return replace_external(state_->client, std::move(path), std::move(instance));
}

coord::Task<Verdict> Registrar::override_tags(std::string id, std::vector<std::string> tags) {
    const auto state = state_;
    assert(state->owner.here());
    auto refused = state->registrations.override_tags(id, std::move(tags));
    co_return co_await state->commit(
        std::move(refused), state->path_of_service(id), "the tags of service \"" + id + "\"");
}

void Registrar::set_check_status(const std::string& check_id, CheckStatus status) {
    auto& state = *state_;
    assert(state.owner.here());
    const auto health = status.health;
    const auto bytes = status.output.size();
    const auto line = status.output.substr(0, status.output.find('\n'));
    if (auto check =
            health != Health::passing && state.failing ? checks().get(check_id) : std::nullopt;
        check && (would_flip(*check, health) || reveals_crash(*check, status)) &&
        (check->definition.tag.empty() ? health == Health::critical
                                       : is_role(check->definition.tag))) {
        check->status = status;
        state.failing({check->definition.service_id, check});
    }
    using Change = Registrations::StatusChange;
    const auto change = state.registrations.set_status(check_id, std::move(status));
    if (const auto check = checks().find(check_id); check != checks().end()) {
        if (check->second.status.output.size() < bytes) state.outputs_cut.add();
    }
    if (change == Change::health) {
        state.flips.add();
        coord::logger("agent.registrar")
            .info("check flipped check={} to={} output=\"{}\"", check_id, format(health), line);
    }
    if (change == Change::health || change == Change::first_output) state.apply();
}

void Registrar::set_is_new_service(std::function<bool(std::string_view)> is_new) {
    state_->is_new_service = std::move(is_new);
}

void Registrar::on_write(std::function<void(std::string_view path)> told) {
    state_->writes = std::move(told);
}

void Registrar::on_checks_changed(std::function<void(const std::set<std::string>&)> told) {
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
    const auto service = services().at(id);
    const bool stays_closed =
        service.seen_port.has_just_closed && !seen.has_just_closed && seen.closed_ms != 0;
    if (stays_closed && state_->failing)
        state_->failing({id, closed_port_check(service.definition, seen)});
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

void Registrar::set_kept_out(std::map<std::string, std::string> reasons) {
    state_->registrations.set_kept_out(std::move(reasons));
    state_->apply();
}

void Registrar::set_withheld_tags(WithheldTags tags) {
    state_->registrations.set_withheld_tags(std::move(tags));
    state_->apply();
}

void Registrar::on_failing(std::function<void(const Failing&)> told) {
    state_->failing = std::move(told);
}

void Registrar::on_registered(std::function<void(const std::string&)> told) {
    state_->registered = std::move(told);
}

std::vector<std::string> Registrar::checks_of(const std::string& service_id) const {
    return state_->registrations.checks_of(service_id);
}

const LocalServices& Registrar::services() const { return state_->registrations.services(); }

const LocalChecks& Registrar::checks() const { return state_->registrations.checks(); }

std::chrono::steady_clock::time_point Registrar::saved_at() const { return state_->saved_at; }

bool Registrar::has_booted() const { return state_->has_booted; }

const NodeRecord& Registrar::node() const { return state_->registrations.node(); }

const Drained& Registrar::drained() const { return state_->registrations.drained(); }

bool Registrar::has_drains(const std::string& node) const { return state_->drains.has(node); }

Health Registrar::service_health(const std::string& id) const {
    return state_->registrations.service_health(id);
}

LocalService Registrar::with_current_tags(LocalService service) const {
    return state_->registrations.with_current_tags(std::move(service));
}

std::optional<InstanceRecord> Registrar::find_instance(const std::string& id) const {
    auto service = services().get(id);
    if (!service || service->seen_port.has_expired) return std::nullopt;
    return state_->registrations.instance(std::move(*service));
}

bool Registrar::settled() const { return state_->reconciler.settled(); }

coord::Task<bool> Registrar::await_settled(std::chrono::milliseconds patience) {
    return state_->reconciler.await_settled(patience);
}

Problems Registrar::problems() const {
    if (auto conflict = state_->conflict.problems(); !conflict.empty()) return conflict;
    const auto why = state_->reconciler.find_refusal();
    if (why.empty()) return {};
    return {{.name = registration_is_refused,
             .text = "the core does not accept all of its registrations: " + why}};
}

std::vector<coord::Metric> Registrar::metrics() const {
    auto metrics = state_->metrics.read();
    append(metrics, state_->drains.metrics());
    return metrics;
}

}  // namespace agent::registry
