#include "agent/fleet/repair/repairer.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/fleet/repair/attempts.hpp"
#include "agent/fleet/repair/turns.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace agent::repair {
namespace {

using Clock = std::chrono::steady_clock;
using config::Repairable;

constexpr std::size_t error_bytes_max = 300;
constexpr int recovery_pauses = 3;  // or as many intervals of the slowest check
constexpr int looks_per_turn = 5;   // while a patient recovers, for each regular look

// One fault, from when it is seen until the patient is well or left alone.
struct Illness {
    std::optional<bulletins::FindingKind> finding = {};
    Time found_at = {};                      // since when it has been this finding
    std::optional<Time> refused_since = {};  // the core has not answered the wish for a turn
    std::map<std::string, unsigned> tried = {};
    std::string error = {};  // of the last attempt
    bool is_given_up = false;
    std::set<std::string> told = {};  // since the last attempt
};

struct Case {
    Repairable patient;
    Attempts attempts;
    Illness illness;
    std::string tried;  // as a person is told
    std::string cause;
    bool is_treated = false;
    bool is_listed = false;
    Time next_look = {};
};

std::string name_of(const Repairable& patient) {
    if (!patient.id.empty()) return patient.id;
    return patient.checks.empty() ? "the disk" : "check " + patient.checks.front();
}

std::string count_times(std::size_t count) {
    return count == 1 ? "once" : std::to_string(count) + " times";
}

std::string describe_tried(const Case& one) {
    std::string text;
    for (const auto& [action, count] : one.illness.tried)
        text += (text.empty() ? "" : ", ") + action + " " + count_times(count);
    if (text.empty()) return count_times(one.attempts.count()) + ", but the fault came back";
    return one.illness.error.empty() ? text : text + " (" + one.illness.error + ")";
}

}  // namespace

struct Repairer::State : std::enable_shared_from_this<State> {
    State(coord::Client& its_client, Clinic its_clinic, config::RepairConfig its_budget)
        : client(its_client),
          clinic(std::move(its_clinic)),
          budget(its_budget),
          turns(client, clinic.node),
          timer(client.io()) {}

    // ---- the rounds

    void look_after(std::chrono::milliseconds pause) {
        if (!is_running) return;
        timer.expires_after(pause);
        timer.async_wait([weak = weak_from_this()](const auto& cancelled) {
            const auto self = weak.lock();
            if (self && !cancelled && self->is_running) self->look();
        });
    }

    void look() {
        for (auto& [key, one] : cases) one.is_listed = false;
        for (auto& patient : clinic.list()) {
            auto& one = cases[{patient.id, patient.id.empty() ? name_of(patient) : ""}];
            one.is_listed = true;
            if (one.is_treated) continue;
            one.patient = std::move(patient);
            look_at(one);
        }
        for (auto& [key, one] : cases)
            if (!one.is_listed && !one.is_treated) end_illness(one, Condition::left);
        std::erase_if(cases, [this](const auto& entry) {
            const auto& one = entry.second;
            return !one.is_listed && !one.is_treated && !one.attempts.matters(Clock::now(), budget);
        });
        publish_unmended();
        look_after(clinic.look_every);
    }

    void look_at(Case& one) {
        const auto condition = symptoms_of(one).condition;
        if (condition == Condition::busy) one.illness.finding.reset();
        if (condition == Condition::well || condition == Condition::left)
            end_illness(one, condition);
        if (condition != Condition::ill || Clock::now() < one.next_look) return;
        if (treated >= treatments_max) return postponed.add();
        ++treated;
        one.is_treated = true;
        coord::spawn(client.io(), "repair", attend(shared_from_this(), one));
    }

    [[nodiscard]] Symptoms symptoms_of(const Case& one) const {
        return read_signs(one.patient, clinic.read(one.patient));
    }

    void end_illness(Case& one, Condition condition) const {
        const bool was_treated = !one.illness.tried.empty() || one.illness.is_given_up;
        if (was_treated && condition == Condition::well) note(one, "repaired", one.cause);
        one.illness = {};
        one.next_look = {};
    }

    void publish_unmended() {
        std::vector<std::string> services;
        for (const auto& [key, one] : cases)
            if (!one.illness.tried.empty() && !one.patient.service.empty())
                services.push_back(fold_case(one.patient.service));
        turns.set_unmended(std::move(services));
    }

    // ---- one patient

    static coord::Task<void> attend(std::shared_ptr<State> self, Case& one) {
        co_await self->treat(one);
        one.is_treated = false;
        --self->treated;
    }

    coord::Task<void> treat(Case& one) {
        const auto saw = co_await clinic.examine(one.patient);
        const auto symptoms = symptoms_of(one);
        if (!is_running || symptoms.condition != Condition::ill) co_return;
        const auto cause = diagnosis::diagnose({symptoms.complaint, &saw});
        const auto remedy = choose_remedy(one.patient, symptoms, cause.kind, saw);
        one.cause = cause.text;
        if (!is_due(one, symptoms, cause.kind, remedy)) co_return;
        const auto obstacle = co_await take_turn(one, remedy);
        if (!obstacle) co_return;
        if (!obstacle->empty())
            co_return note_once(one, "repair waits", *obstacle + ": " + one.cause);
        if (!is_running) co_return;
        clinic.hold(one.patient.unit, true);
        if (symptoms_of(one).condition == Condition::ill) co_await attempt(one, remedy.action);
        if (!is_running) co_return;
        clinic.hold(one.patient.unit, false);
        publish_unmended();  // The next instance must see this together with the free turn.
        turns.release(fold_case(one.patient.service));
    }

    // A fault that may pass by itself must outlast a pause, and two runs of each check.
    bool
    is_due(Case& one, const Symptoms& symptoms, bulletins::FindingKind kind, const Remedy& remedy) {
        const auto now = Clock::now();
        auto& illness = one.illness;
        if (std::exchange(illness.finding, kind) != kind) illness.found_at = now;
        const auto grace = std::max(budget.pause, 2 * symptoms.interval);
        one.next_look = now + std::min(budget.pause / 2, clinic.look_every * looks_per_turn);
        if (!remedy.is_urgent && now - illness.found_at < grace) return false;
        if (remedy.action.empty() && illness.tried.empty()) {
            note_once(one, "not repaired", "no allowed action can help: " + one.cause);
            return false;
        }
        if (budget.observe && !remedy.action.empty()) {
            note_once(one, "would repair", remedy.action + ": " + one.cause);
            return false;
        }
        const auto leave = remedy.action.empty() ? Leave::spent : one.attempts.ask(now, budget);
        if (leave == Leave::spent) give_up(one);
        if (leave != Leave::spent) one.next_look = {};
        return leave == Leave::granted;
    }

    void give_up(Case& one) {
        if (std::exchange(one.illness.is_given_up, true)) return;
        one.tried = describe_tried(one);
        failures.add();
        note(one, "repair failed", "tried " + one.tried + ": " + one.cause);
    }

    // Returns why it must wait; empty: it has its turn; nothing: it should just ask again.
    coord::Task<std::optional<std::string>> take_turn(Case& one, const Remedy& remedy) {
        const auto service = fold_case(one.patient.service);
        if (!remedy.is_evident) {
            auto suspicion = cut_off_since ? "this host has lost the core" : clinic.common_cause();
            if (!suspicion.empty()) co_return suspicion;
        }
        const auto hosts =
            std::max<std::size_t>(1, clinic.count_hosts() * budget.share_percent / 100);
        const Wish wish{service, hosts, !remedy.is_evident};
        auto& refused_since = one.illness.refused_since;
        if (!cut_off_since) {
            const auto obstacle = co_await turns.take(wish);
            if (obstacle) refused_since.reset();
            if (obstacle) co_return *obstacle;
            // The core may refuse writes because of the very disk that is to be repaired.
            if (!refused_since) refused_since = Clock::now();
        }
        if (!remedy.is_evident || !is_alone(one)) co_return std::nullopt;
        const std::map<std::string, Claim> own{{clinic.node, turns.own()}};
        auto obstacle = find_obstacle(own, clinic.node, wish);
        if (!obstacle.empty()) co_return obstacle;
        turns.seize(service);
        alone.add();
        co_return std::string();
    }

    [[nodiscard]] bool is_alone(const Case& one) const {
        const auto since = cut_off_since ? cut_off_since : one.illness.refused_since;
        return since && Clock::now() - *since >= clinic.session_timeout;
    }

    coord::Task<void> attempt(Case& one, const std::string& action) {
        note(one,
             "repair started",
             action + (is_alone(one) ? ", without the core: " : ": ") + one.cause);
        started.add();
        ++one.illness.tried[action];
        one.illness.told.clear();
        const auto error = co_await clinic.act(one.patient, action);
        one.illness.error = valid_utf8(error, error_bytes_max);
        if (!is_running) co_return;
        // This also makes the host look at its disks again.
        if (action != config::restart_action) co_await clinic.examine(one.patient);
        auto condition = Condition::ill;
        if (one.illness.error.empty()) condition = co_await await_recovery(one);
        if (!is_running) co_return;
        one.attempts.add(Clock::now(), condition == Condition::well);
        if (one.illness.is_given_up) one.tried = describe_tried(one);
        if (condition == Condition::well || condition == Condition::left)
            co_return end_illness(one, condition);
        if (!one.illness.error.empty())
            co_return note(one, "still ill", action + " has failed: " + one.illness.error);
        const auto saw = co_await clinic.examine(one.patient);
        if (is_running) one.cause = diagnosis::diagnose({symptoms_of(one).complaint, &saw}).text;
        note(one, "still ill", "after " + action + ": " + one.cause);
    }

    // A condition counts once it has lasted from one regular look to the next. systemd has its own
    // timeouts for a unit that starts or stops.
    coord::Task<Condition> await_recovery(const Case& one) {
        boost::asio::steady_timer pause(client.io());
        const auto begun = Clock::now();
        auto since = begun;
        for (auto last = Condition::ill; is_running;) {
            const auto now = Clock::now();
            const auto symptoms = symptoms_of(one);
            if (std::exchange(last, symptoms.condition) != symptoms.condition) since = now;
            auto patience = clinic.look_every;
            if (last == Condition::busy) patience = budget.window;
            if (last == Condition::ill)
                patience = recovery_pauses * (symptoms.has_unit_failed
                                                  ? clinic.look_every
                                                  : std::max(budget.pause, symptoms.interval));
            if (now - since >= patience || now - begun >= budget.window) co_return last;
            pause.expires_after(clinic.look_every / looks_per_turn);
            co_await pause.async_wait(coord::use_tuple);
        }
        co_return Condition::left;
    }

    // ---- telling

    void note_once(Case& one, const std::string& what, const std::string& why) const {
        constexpr std::size_t told_max = 10;
        auto& told = one.illness.told;
        if (told.size() < told_max && told.insert(what + why).second) note(one, what, why);
    }

    void note(const Case& one, const std::string& what, const std::string& why) const {
        if (!is_running) return;
        const auto& patient = one.patient;
        coord::logger("agent.repair").info("{} of=\"{}\" why=\"{}\"", what, name_of(patient), why);
        clinic.note(
            {.kind = patient.id.empty() ? journal::Subject::host : journal::Subject::instance,
             .service = patient.service,
             .instance = patient.id,
             .host = clinic.node,
             .what = what,
             .why = why,
             .by = "repair"});
    }

    coord::Client& client;
    const Clinic clinic;
    config::RepairConfig budget;
    Turns turns;
    boost::asio::steady_timer timer;
    std::map<std::pair<std::string, std::string>, Case> cases;  // by instance, or part of the host
    std::size_t treated = 0;
    bool is_running = false;
    std::optional<Time> cut_off_since = Clock::now();
    coord::MetricSet metrics;
    coord::Counter started{metrics, "roster_repairs_total", "Attempts to repair something here."};
    coord::Counter failures{
        metrics, "roster_repairs_failed_total", "Faults that repair has given up."};
    coord::Counter alone{
        metrics, "roster_repairs_alone_total", "Attempts without a turn from the core."};
    coord::Counter postponed{metrics,
                             "roster_repairs_postponed_total",
                             "Looks at a fault that were put off, because too many are treated."};
};

Repairer::Repairer(coord::Client& client, Clinic clinic, config::RepairConfig budget)
    : state_(std::make_shared<State>(client, std::move(clinic), budget)) {}

Repairer::~Repairer() { stop(); }

void Repairer::start() {
    state_->is_running = true;
    state_->look_after(state_->clinic.look_every);
}

void Repairer::stop() { state_->is_running = false; }

void Repairer::on_session_state(coord::SessionState state) {
    if (state == coord::SessionState::connected) {
        state_->cut_off_since.reset();
        state_->turns.refresh();
    } else if (!state_->cut_off_since) {
        state_->cut_off_since = Clock::now();
    }
}

void Repairer::configure(const config::RepairConfig& budget) { state_->budget = budget; }

void Repairer::wake() { state_->look_after(std::chrono::milliseconds(0)); }

std::string Repairer::find_tried(const std::string& instance) const {
    const auto found = state_->cases.find({instance, ""});
    const bool has_failed = found != state_->cases.end() && found->second.illness.is_given_up;
    return has_failed ? found->second.tried : std::string();
}

std::string Repairer::find_other_failure(
    const std::function<bool(const std::string& instance)>& is_shown) const {
    for (const auto& [key, one] : state_->cases)
        if (one.illness.is_given_up && (key.first.empty() || !is_shown(key.first)))
            return name_of(one.patient) + ": " + diagnosis::describe_failure(one.cause, one.tried);
    return "";
}

std::vector<coord::Metric> Repairer::metrics() const { return state_->metrics.read(); }

}  // namespace agent::repair
