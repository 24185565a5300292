#include "agent/fleet/jobs/planner.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/net/short_duration.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>

namespace agent::jobs {
namespace {

constexpr std::chrono::hours absence_max{25};

bool is_failure(TurnState state) {
    return is_over(state) && state != TurnState::done && state != TurnState::skipped;
}

// Removes the turns first, so that none is left without its order.
void remove_job(Number number, const Job& job, std::vector<Transaction>& plan) {
    for (const auto& [host, turn] : job.turns) {
        if (plan.size() >= transactions_max) return;
        plan.push_back({coord::RemoveOp{turn_path(host, number)}});
    }
    if (job.turns.empty()) plan.push_back({coord::RemoveOp{order_path(number)}});
}

// The newest order stays, because the next number follows from it.
void remove_old(const Situation& situation, std::vector<Transaction>& plan) {
    std::size_t orders = 0;
    std::size_t turns = 0;
    for (const auto& [number, job] : boost::adaptors::reverse(situation.ledger.jobs())) {
        if (!job.order) {
            remove_job(number, job, plan);
            continue;
        }
        ++orders;
        turns += job.turns.size();
        const std::chrono::milliseconds age(situation.now_ms - job.order->changed_ms);
        const bool is_old = orders > orders_kept || turns > turns_kept || age > order_kept_for;
        if (is_old && orders > 1 && !job.is_running()) remove_job(number, job, plan);
    }
}

}  // namespace

// Plans the present step of one running order.
class Planner::Step {
public:
    Step(const Planner& planner, const Situation& situation, Number number, const Job& job)
        : planner_(planner),
          situation_(situation),
          number_(number),
          job_(job),
          order_(job.order->value),
          is_last_(order_.step + 1 == order_.steps.size()),
          batch_(is_last_ && order_.batch > 0 ? order_.batch : order_.hosts.size()),
          is_occupied_(order_.hosts.size()) {
        count();
    }

    void plan(std::vector<Transaction>& to, Silences& silent) {
        auto why = why_stop();
        const auto before = to.size();
        for (const auto& [host, turn] : active_) {
            auto changed = look_after(*host, *turn, !why.empty(), silent);
            if (changed && to.size() < transactions_max)
                to.push_back(checked({coord::SetDataOp{
                    turn_path(*host, number_), encode(std::move(*changed)), turn->version}}));
        }
        const bool has_given = why.empty() && give_turns(to);
        if (has_given || !active_.empty() || to.size() != before) return;
        if (why.empty() && !waiting_.empty())
            why = "stopped, so that the services of the other hosts stay: " + stuck_;
        to.push_back(conclude(why.empty() ? failures() : why));
    }

private:
    void count() {
        for (std::size_t place = 0; place < order_.hosts.size(); ++place) {
            const auto& host = order_.hosts[place];
            const auto* turn = job_.find_turn(host);
            if (turn == nullptr) {
                waiting_.push_back(place);
                continue;
            }
            const auto state = turn->value.state;
            changed_ms_ = std::max(changed_ms_, turn->changed_ms);
            if (!is_over(state)) active_.emplace_back(&host, turn);
            if (state == TurnState::skipped) ++skipped_;
            if (is_failure(state) && failed_++ == 0) first_failure_ = describe(host, turn->value);
            const bool is_stuck =
                is_over(state) && (turn->value.is_down || state == TurnState::unknown);
            if (is_stuck && stuck_.empty()) stuck_ = describe(host, turn->value);
            if (is_stuck || !is_over(state)) occupy(place);
        }
    }

    void occupy(std::size_t place) {
        is_occupied_[place] = true;
        ++occupied_;
    }

    static std::string describe(const std::string& host, const Turn& turn) {
        return host + ": " + std::string(word(turn.state)) +
               (turn.why.empty() ? "" : ", " + turn.why);
    }

    [[nodiscard]] std::string failures() const {
        if (failed_ == 0) return skipped_ == 0 ? "" : "some hosts were skipped";
        if (failed_ == 1) return first_failure_;
        return first_failure_ + "; and " + std::to_string(failed_ - 1) + " more";
    }

    // Empty if further hosts may begin.
    [[nodiscard]] std::string why_stop() const {
        if (!order_.cancelled_by.empty()) return "cancelled by " + order_.cancelled_by;
        if (failed_ > 0 && (order_.stops_on_failure || !is_last_)) return failures();
        const std::chrono::milliseconds rest(planner_.since_ms_ -
                                             std::max(changed_ms_, job_.order->changed_ms));
        if (rest > rest_max && active_.empty() && !waiting_.empty())
            return "not continued after more than " + net::short_duration(rest_max) +
                   " without a master";
        return {};
    }

    // Returns the turn as it must be now; nothing if it stays.
    std::optional<Turn>
    look_after(const std::string& host, const Stored<Turn>& stored, bool stops, Silences& silent) {
        const auto& turn = stored.value;
        const auto ended = [&turn](TurnState state, std::string why) {
            auto changed = turn;
            changed.state = state;
            changed.why = std::move(why);
            return changed;
        };
        const bool is_there = situation_.find_host(host) == Presence::there;
        if (turn.state == TurnState::ordered) {
            if (stops) return ended(TurnState::skipped, {});
            if (!is_there) return ended(TurnState::lost, "its agent is gone");
            if (silence_of(host, stored, silent) < claim_patience) return std::nullopt;
            return ended(TurnState::lost,
                         "it did not take the order within " + net::short_duration(claim_patience));
        }
        if (!order_.cancelled_by.empty() && !turn.is_cancelled) {
            auto changed = turn;
            changed.is_cancelled = true;
            return changed;
        }
        if (is_there) return std::nullopt;
        const std::chrono::milliseconds asked(turn.is_cancelled ? 0 : turn.patience_ms);
        const auto patience = std::min<std::chrono::milliseconds>(asked, absence_max);
        if (silence_of(host, stored, silent) < absence_patience + patience) return std::nullopt;
        return ended(TurnState::unknown, "its agent went away, and has not reported a result");
    }

    std::chrono::steady_clock::duration
    silence_of(const std::string& host, const Stored<Turn>& turn, Silences& silent) const {
        const auto known = planner_.silent_.find({number_, host});
        const bool is_same =
            known != planner_.silent_.end() && known->second.version == turn.version;
        const auto since = is_same ? known->second.since : situation_.now;
        silent[{number_, host}] = {turn.version, since};
        return situation_.now - since;
    }

    // Returns whether a host gets its turn, now or in the next plan.
    bool give_turns(std::vector<Transaction>& to) {
        bool has_given = false;
        for (const auto place : waiting_) {
            if (occupied_ >= batch_) break;
            if (is_last_ && completes_group(place)) continue;
            if (to.size() >= transactions_max) return true;
            to.push_back(checked(give(order_.hosts[place])));
            occupy(place);
            has_given = true;
        }
        return has_given;
    }

    [[nodiscard]] bool completes_group(std::size_t place) const {
        const auto acts = [&](auto other) { return other == place || is_occupied_[other]; };
        return std::any_of(order_.groups.begin(), order_.groups.end(), [&](const auto& group) {
            return std::all_of(group.begin(), group.end(), acts) &&
                   std::find(group.begin(), group.end(), place) != group.end();
        });
    }

    [[nodiscard]] Turn first_turn(const std::string& host) const {
        Turn turn{order_.id,
                  order_.kind,
                  order_.name,
                  order_.params,
                  order_.steps[order_.step],
                  order_.by,
                  planner_.fence_};
        const auto presence = situation_.find_host(host);
        if (presence == Presence::away) {
            turn.state = TurnState::lost;
            turn.why = "its agent is gone";
        } else if (presence == Presence::earlier_release) {
            turn.state = TurnState::refused;
            turn.why = "its agent is too old for orders";
        } else if (!situation_.ledger.is_offered(host, order_)) {
            turn.state = TurnState::refused;
            turn.why = "its configuration has no [[" + order_.kind + "]] \"" + order_.name + "\"";
        }
        return turn;
    }

    [[nodiscard]] Transaction give(const std::string& host) const {
        auto data = encode(first_turn(host));
        const auto path = turn_path(host, number_);
        const auto earlier = job_.turns.find(host);
        if (earlier != job_.turns.end())
            return {coord::SetDataOp{path, std::move(data), earlier->second.version}};
        Transaction ops;
        if (!situation_.ledger.offers().contains(host))
            ops.emplace_back(coord::CreateOp{offers_path(host), {}});
        ops.emplace_back(coord::CreateOp{path, std::move(data)});
        return ops;
    }

    // The order must not have been cancelled or advanced meanwhile.
    [[nodiscard]] Transaction checked(Transaction ops) const {
        ops.emplace_back(coord::CheckOp{order_path(number_), job_.order->version});
        return ops;
    }

    // Ends the step. `why` is empty if all hosts have done it.
    [[nodiscard]] Transaction conclude(const std::string& why) const {
        auto next = order_;
        std::vector<Write> writes;
        const bool is_whole = waiting_.empty() && skipped_ == 0;
        if (!is_last_ && why.empty()) {
            if (++next.step + 1 == next.steps.size()) writes = order_.decision;
        } else if (is_last_ && is_whole && failed_ == 0) {
            next.state = OrderState::done;  // also if it was cancelled too late
        } else {
            next.state = order_.cancelled_by.empty() ? OrderState::failed : OrderState::cancelled;
            next.why = valid_utf8(why, why_bytes_max);
        }
        Transaction ops{coord::SetDataOp{order_path(number_), encode(next), job_.order->version}};
        for (auto& [path, data] : writes)
            ops.emplace_back(coord::SetDataOp{std::move(path), std::move(data)});
        return ops;
    }

    const Planner& planner_;
    const Situation& situation_;
    Number number_;
    const Job& job_;
    const Order& order_;
    bool is_last_;
    std::size_t batch_;

    std::vector<std::size_t> waiting_;  // places in the order's hosts
    std::vector<std::pair<const std::string*, const Stored<Turn>*>> active_;
    std::vector<bool> is_occupied_;  // by place: the host counts against the batch
    std::size_t occupied_ = 0;
    std::size_t failed_ = 0;
    std::size_t skipped_ = 0;
    std::string first_failure_;
    std::string stuck_;  // the first host that keeps its place after its turn
    std::int64_t changed_ms_ = 0;
};

// Removes the offers of hosts that two sweeps have found forgotten, once their turns are gone.
void Planner::remove_forgotten(const Situation& situation, std::vector<Transaction>& plan) {
    if (!situation.is_forgotten || situation.now < next_sweep_) return;
    next_sweep_ = situation.now + sweep_every;
    const auto before = std::exchange(forgotten_, {});
    const auto& jobs = situation.ledger.jobs();
    for (const auto& entry : situation.ledger.offers()) {
        const auto& host = entry.first;
        if (!situation.is_forgotten(host)) continue;
        forgotten_.insert(host);
        const auto has_turn = [&host](const auto& job) { return job.second.turns.contains(host); };
        if (before.contains(host) && plan.size() < transactions_max &&
            std::none_of(jobs.begin(), jobs.end(), has_turn))
            plan.push_back({coord::RemoveOp{offers_path(host)}});
    }
}

std::vector<Transaction> Planner::plan(const Situation& situation) {
    std::vector<Transaction> plan;
    Silences silent;
    for (const auto& [number, job] : situation.ledger.jobs())
        if (job.is_running()) Step(*this, situation, number, job).plan(plan, silent);
    silent_ = std::move(silent);
    remove_old(situation, plan);
    remove_forgotten(situation, plan);
    return plan;
}

}  // namespace agent::jobs
