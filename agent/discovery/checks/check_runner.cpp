#include "agent/discovery/checks/check_runner.hpp"

#include "agent/base/config/module_sections.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/packed.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/checks/check_schedule.hpp"
#include "agent/discovery/checks/check_state.hpp"
#include "agent/discovery/checks/pace.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "agent/discovery/checks/sandboxed_script.hpp"
#include "coord/base/condition.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <random>
#include <unordered_map>
#include <utility>

namespace agent::checks {

// Calls make_probe() of the check's kind. TTL and systemd checks have none: their status is reported.
template <std::size_t number = 0>
std::unique_ptr<Probe> find_probe(const ProbeNeeds& needs) {
    constexpr auto kind = static_cast<CheckKind>(number);
    if constexpr (is_polled(kind) && kind != CheckKind::alias && kind != CheckKind::docker) {
        // NOLINTNEXTLINE(readability-redundant-declaration): only if the definition is in this unit
        std::unique_ptr<Probe> make_probe(ProbeOf<kind>, const ProbeNeeds&);
        if (needs.check.kind == kind) return make_probe(ProbeOf<kind>(), needs);
    }
    if constexpr (number + 1 < check_kind_names.size()) return find_probe<number + 1>(needs);
    return nullptr;
}

namespace {

namespace asio = boost::asio;
using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// Written by the agent thread, read by any thread.
struct Counters {
    coord::MetricSet metrics;
    coord::Gauge checks{metrics, "roster_checks", "Checks run by this agent."};
    coord::Gauge running{metrics, "roster_checks_running", "Checks running now."};
    coord::Gauge waiting{
        metrics, "roster_checks_waiting", "Checks waiting because too many are running."};
    coord::Counter delayed{metrics,
                           "roster_checks_delayed_total",
                           "Check runs delayed because too many were running."};
    coord::Counter timeouts{metrics, "roster_checks_timeouts_total", "Check runs that timed out."};
    coord::CounterArray<check_kind_names.size()> runs{
        {metrics,
         "roster_checks_runs_total",
         "Check runs completed, and reports to TTL checks, by kind.",
         "kind"},
        check_kind_names};
    coord::CounterArray<check_kind_names.size()> failures{
        {metrics,
         "roster_checks_failures_total",
         "Check runs with a critical result, by kind.",
         "kind"},
        check_kind_names};
};

// One check with its state and timers.
struct Slot {
    Slot(asio::io_context& io, const CheckDefinition& given, CheckState begun)
        : id(given.id),
          service_id(given.service_id),
          kind(given.kind),
          is_for_tag(!given.tag.empty()),
          period(is_polled(kind) ? given.interval : given.ttl),
          definition(given),
          state(std::move(begun)),
          timer(io) {}

    std::string id;
    std::string service_id;
    CheckKind kind;
    bool is_for_tag;
    milliseconds period;  // its interval, or its time to live
    Packed<CheckDefinition> definition;
    CheckState state;
    std::unique_ptr<Probe> probe;  // null before the first run
    asio::steady_timer timer;      // the next run; for a TTL check, its expiry
    // For the deregistration after it has been critical for too long; null: none is to come.
    std::unique_ptr<asio::steady_timer> critical_timer;
    Clock::time_point deregisters_at;  // the first attempt
    Clock::time_point started;         // of the current run
    Clock::time_point passed;          // when the last run began, if it was not critical
    Clock::time_point regular_at;      // the next run by its interval
    Clock::time_point retries_since;   // the start of its program, until a run succeeds
    bool is_extra = false;             // the current run, or else the next
    bool is_running = false;
    bool is_removed = false;
    bool has_succeeded = false;  // the last run
    bool has_timed_out = false;  // the last run
};

using SlotPtr = std::shared_ptr<Slot>;

}  // namespace

struct CheckRunner::State : std::enable_shared_from_this<State> {
    State(asio::io_context& context,
          host::Programs& of_host,
          CheckRunnerOptions given,
          CheckReports told)
        : io(context),
          programs(of_host),
          options(std::move(given)),
          reports(std::move(told)),
          pace(context),
          random(options.seed != 0 ? options.seed : std::random_device{}()) {}

    void put(const Check& check) {
        const auto definition = effective(check.definition);
        const auto known = slots.find(definition.id);
        const bool is_known = known != slots.end();
        if (is_known && known->second->definition.unpack() == definition) return;
        remove(definition.id);
        const auto raised = describe_raised_times(check.definition);
        if (!raised.empty())
            coord::logger("agent.checks")
                .warn("check's times raised check={} why=\"{}\"", definition.id, raised);
        if (const auto why = find_sandbox_fault(definition, options.sandbox); !why.empty())
            coord::logger("agent.checks")
                .error("check cannot run check={} why=\"{}\"", definition.id, why);
        const auto slot = std::make_shared<Slot>(
            io, definition, CheckState(definition, found_status(check), Clock::now()));
        slots.emplace(slot->id, slot);
        counters.checks.set(slots.size());
        begin(slot, slot->state.has_run() && !is_known);
    }

    bool suspend(const std::string& id) {
        const auto known = slots.extract(id);
        if (known.empty()) return false;
        cancel(*known.mapped());
        counters.checks.set(slots.size());
        return true;
    }

    void remove(const std::string& id) {
        if (suspend(id) && options.quarantine != nullptr) options.quarantine->clear(id);
    }

    [[nodiscard]] CheckDefinition effective(CheckDefinition definition) const {
        if (is_polled(definition.kind)) {
            definition.interval = std::max(definition.interval, options.interval_min);
        }
        auto& after = definition.deregister_critical_after;
        if (after.count() > 0 && after < options.deregister_after_min) after = deregister_patience;
        return definition;
    }

    // A result does not count if it was found with another definition.
    void begin(const SlotPtr& slot, bool has_result) {
        if (is_polled(slot->kind) && slot->is_for_tag)
            run_after(
                slot,
                milliseconds(0));  // The role that was saved may be another instance's by now.
        else if (is_polled(slot->kind))
            run_after(slot, first_delay(slot->period, has_result, chance()));
        else
            await_report(slot, options.ttl_left ? options.ttl_left(slot->id) : slot->period);
        watch_critical(slot);
    }

    static void cancel(Slot& slot) {
        slot.is_removed = true;
        slot.timer.cancel();
        slot.critical_timer.reset();
        if (slot.is_running && slot.probe) slot.probe->cancel();
    }

    double chance() { return std::uniform_real_distribution<>(0, 1)(random); }

    void run_after(const SlotPtr& slot, milliseconds delay) {
        slot->timer.expires_after(delay);
        slot->timer.async_wait([self = shared_from_this(), slot](const auto& error) {
            if (!error && !slot->is_removed) self->due(slot);
        });
    }

    [[nodiscard]] bool may_start() const {
        return static_cast<std::size_t>(counters.running.value()) < options.running_max;
    }

    void due(const SlotPtr& slot) {
        if (may_start()) return start(slot);
        counters.delayed.add();
        waiting.push_back(slot);
        counters.waiting.set(waiting.size());
    }

    [[nodiscard]] bool has_passed(const std::string& id, Clock::time_point since) const {
        const auto found = slots.find(id);
        if (found == slots.end() || !is_polled(found->second->kind)) return true;
        return found->second->passed >= since;
    }

    bool confirm(const std::string& id, Clock::time_point since) {
        if (has_passed(id, since)) return true;
        const auto slot = slots.at(id);
        const bool is_due =
            slot->started < since || Clock::now() - slot->started >= options.interval_min;
        // A check without a pending timer is running, or about to.
        if (is_due && slot->timer.cancel() > 0) due(slot);
        return false;
    }

    void retry_early(const std::string& id) {
        const auto found = slots.find(id);
        if (found == slots.end() || !is_polled(found->second->kind)) return;
        const auto slot = found->second;
        slot->retries_since = Clock::now();
        if (!is_failing(*slot) || slot->timer.cancel() == 0) return;
        if (!std::exchange(slot->is_extra, true)) slot->regular_at = slot->timer.expiry();
        const auto pause = slot->started + options.interval_min - Clock::now();
        run_after(slot, std::max(milliseconds(0), std::chrono::ceil<milliseconds>(pause)));
    }

    static bool is_failing(const Slot& slot) {
        return slot.state.has_run() && !slot.has_succeeded &&
               slot.state.status().health == Health::critical;
    }

    void plan_next_run(const SlotPtr& slot, Clock::time_point now) {
        using std::chrono::ceil;
        const auto regular = ceil<milliseconds>(slot->regular_at - now);
        auto delay = regular;
        if (is_failing(*slot) && slot->retries_since != Clock::time_point())
            delay = retry_delay(ceil<milliseconds>(now - slot->retries_since), regular);
        slot->is_extra = delay < regular;
        run_after(slot, delay);
    }

    void start(const SlotPtr& slot) {
        slot->is_running = true;
        slot->started = Clock::now();
        counters.running.add(1);
        coord::spawn(io, "check", run(shared_from_this(), slot));
    }

    static coord::Task<void> run(std::shared_ptr<State> self, SlotPtr slot) {
        const auto result = co_await look_safely(self, *slot);
        self->ended(slot, result);
    }

    static coord::Task<ProbeResult> look_safely(std::shared_ptr<State> self, Slot& slot) {
        ProbeResult result;
        try {
            result = co_await self->look(slot);
        } catch (const std::exception& thrown) {
            result.status.output = std::string("This check cannot be run: ") + thrown.what();
        }
        co_return result;
    }

    coord::Task<ProbeResult> look(Slot& slot) {
        const auto definition = slot.definition.unpack();
        ProbeResult result;
        result.status.output = why_not(definition);
        if (slot.is_removed || !result.status.output.empty()) co_return result;
        const auto noted =
            options.quarantine != nullptr ? options.quarantine->begin_run(definition.id) : nullptr;
        if (!slot.probe) {
            // A check registered before a restart must still obey the current rules.
            std::string fault;
            const auto is_right = [&] { return (fault = find_fault(definition)).empty(); };
            const bool may_run = co_await pace.run(is_right);
            if (!may_run) result.status.output = "Not run: " + fault;
            if (!may_run) co_return result;
            slot.probe = find_probe({io, programs, pace, definition, options.sandbox, options.tls});
            if (!slot.probe) slot.probe = options.make_other_probe(definition);
            if (!slot.probe)
                result.status.output = config::name_missing_module("Not run: it", "containers");
            if (!slot.probe) co_return result;
        }
        result = co_await slot.probe->run();
        if (options.quarantine != nullptr) options.quarantine->clear(definition.id);
        co_return result;
    }

    [[nodiscard]] std::string why_not(const CheckDefinition& check) const {
        if (options.quarantine != nullptr && options.quarantine->holds(check.id)) {
            return "Not run: the agent crashed " + std::to_string(Quarantine::crashes_max) +
                   " times while it ran this check; it is in quarantine on its host";
        }
        const bool is_local = is_from_file(check.source);
        if (runs_command(check.kind) &&
            !(is_local ? options.run_scripts_of_config : options.run_scripts_of_api)) {
            return std::string("Not run: script checks are switched off on this agent (checks.") +
                   (is_local ? "enable_local_script_checks)" : "enable_script_checks)");
        }
        const auto fault = find_sandbox_fault(check, options.sandbox);
        return fault.empty() ? fault : "Not run: " + fault;
    }

    void ended(const SlotPtr& slot, const ProbeResult& result) {
        const auto kind = slot->kind;
        slot->is_running = false;
        counters.running.add(-1);
        counters.runs[kind].add();
        if (result.status.health == Health::critical) counters.failures[kind].add();
        if (result.timed_out) counters.timeouts.add();
        slot->passed =
            result.status.health == Health::critical ? Clock::time_point() : slot->started;
        start_waiting();
        run_ended.notify();
        if (slot->is_removed) return;

        const auto now = Clock::now();
        const auto took = std::chrono::duration_cast<milliseconds>(now - slot->started);
        const auto before = slot->state.status().health;
        slot->has_succeeded = result.status.health != Health::critical;
        std::optional<CheckStatus> status;
        if (slot->has_succeeded || !slot->is_extra || now >= slot->regular_at) {
            slot->regular_at = now + next_delay(slot->period, took, chance());
            slot->has_timed_out = result.timed_out;
            status = slot->state.decide(result.status, now);
        }
        if (slot->has_succeeded) slot->retries_since = {};
        plan_next_run(slot, now);
        if (slot->is_for_tag && slot->state.status().health != Health::passing)
            slot->passed = slot->started;
        if (status)
            report(slot, before, *status);
        else
            watch_critical(slot);
    }

    void start_waiting() {
        while (!waiting.empty() && may_start()) {
            const auto slot = std::move(waiting.front());
            waiting.pop_front();
            if (!slot->is_removed) start(slot);
        }
        counters.waiting.set(waiting.size());
    }

    void report(const SlotPtr& slot, Health before, const CheckStatus& status) {
        if (status.health != before) {
            coord::logger("agent.checks")
                .debug("check flipped check={} service={} from={} to={} output=\"{}\"",
                       slot->id,
                       slot->service_id,
                       format(before),
                       format(status.health),
                       first_line(status.output));
        }
        watch_critical(slot);
        reports.status(slot->id, status);
    }

    static std::string_view first_line(std::string_view text) {
        return text.substr(0, std::min<std::size_t>(text.find('\n'), 200));
    }

    void await_report(const SlotPtr& slot, milliseconds patience) {
        if (slot->kind != CheckKind::ttl) return;
        slot->timer.expires_after(patience);
        slot->timer.async_wait([self = shared_from_this(), slot](const auto& error) {
            // A report may have come after the timer has fired, and before this runs.
            if (!error && !slot->is_removed && slot->timer.expiry() <= Clock::now())
                self->expire(slot);
        });
    }

    void expire(const SlotPtr& slot) {
        const auto last = slot->state.status();
        const auto status = expired(last);
        counters.runs[CheckKind::ttl].add();
        counters.failures[CheckKind::ttl].add();
        slot->state.set(status, Clock::now());
        slot->has_timed_out = true;
        report(slot, last.health, status);
    }

    void reported(const std::string& id, CheckStatus status) {
        const auto found = slots.find(id);
        if (found == slots.end() || is_polled(found->second->kind)) return;
        const auto slot = found->second;
        counters.runs[slot->kind].add();
        slot->has_timed_out = false;
        slot->state.set(std::move(status), Clock::now());
        await_report(slot, slot->period);
        watch_critical(slot);
    }

    void watch_critical(const SlotPtr& slot) {
        const auto at = slot->state.deregister_at();
        const bool is_armed = slot->critical_timer && slot->critical_timer->expiry() > Clock::now();
        if (!at || slot->service_id.empty()) {
            slot->critical_timer.reset();
        } else if (!is_armed || *at != slot->deregisters_at) {
            slot->deregisters_at = *at;
            deregister_at(slot, std::max(*at, Clock::now()));
        }
    }

    void deregister_at(const SlotPtr& slot, Clock::time_point at) {
        slot->critical_timer = std::make_unique<asio::steady_timer>(io, at);
        slot->critical_timer->async_wait([self = shared_from_this(), slot](const auto& error) {
            if (error || slot->is_removed || !slot->state.deregister_at()) return;
            coord::logger("agent.checks")
                .info("critical for too long check={} service={}", slot->id, slot->service_id);
            // If the deregistration fails, the check still exists: try again later.
            self->deregister_at(slot, Clock::now() + self->options.deregister_retry);
            self->reports.deregister(slot->service_id);
        });
    }

    void stop() {
        for (const auto& [id, slot] : slots) cancel(*slot);
        slots.clear();
        waiting.clear();
    }

    asio::io_context& io;
    host::Programs& programs;
    CheckRunnerOptions options;
    coord::Condition run_ended;
    CheckReports reports;
    Pace pace;
    std::mt19937_64 random;
    std::unordered_map<std::string_view, SlotPtr> slots;  // by Slot::id
    std::deque<SlotPtr> waiting;                          // each check at most once
    Counters counters;
};

CheckRunner::CheckRunner(asio::io_context& io,
                         host::Programs& programs,
                         CheckRunnerOptions options,
                         CheckReports reports)
    : state_(std::make_shared<State>(io, programs, std::move(options), std::move(reports))) {}

CheckRunner::~CheckRunner() { stop(); }

void CheckRunner::put(const Check& check) { state_->put(check); }

void CheckRunner::remove(const std::string& check_id) { state_->remove(check_id); }

void CheckRunner::suspend(const std::string& check_id) { state_->suspend(check_id); }

void CheckRunner::reported(const std::string& check_id, CheckStatus status) {
    state_->reported(check_id, std::move(status));
}

bool CheckRunner::timed_out(const std::string& check_id) const {
    const auto found = state_->slots.find(check_id);
    return found != state_->slots.end() && found->second->has_timed_out;
}

bool CheckRunner::has_passed(const std::string& check_id, Clock::time_point since) const {
    return state_->has_passed(check_id, since);
}

bool CheckRunner::confirm(const std::string& check_id, Clock::time_point since) {
    return state_->confirm(check_id, since);
}

void CheckRunner::retry_early(const std::vector<std::string>& check_ids) {
    for (const auto& id : check_ids) state_->retry_early(id);
}

Clock::duration CheckRunner::delay() const {
    const auto& waiting = state_->waiting;
    return waiting.empty() ? Clock::duration() : Clock::now() - waiting.front()->timer.expiry();
}

coord::Task<void> CheckRunner::await_run(Clock::time_point deadline) {
    return state_->run_ended.wait(deadline);
}

coord::Task<CheckStatus> CheckRunner::try_once(std::string check_id) {
    const auto state = state_;
    const auto found = state->slots.find(check_id);
    if (found == state->slots.end()) co_return CheckStatus{Health::passing, {}};
    Slot extra(state->io, found->second->definition.unpack(), found->second->state);
    if (extra.is_for_tag) co_return CheckStatus{Health::passing, {}};
    if (!is_polled(extra.kind)) co_return extra.state.status();
    auto result = co_await State::look_safely(state, extra);
    co_return std::move(result.status);
}

void CheckRunner::stop() { state_->stop(); }

std::vector<coord::Metric> CheckRunner::metrics() const { return state_->counters.metrics.read(); }

}  // namespace agent::checks
