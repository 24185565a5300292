#include "agent/fleet/jobs/inbox.hpp"

#include "agent/base/net/short_duration.hpp"
#include "agent/fleet/jobs/planner.hpp"
#include "agent/fleet/jobs/turn_duty.hpp"
#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace agent::jobs {

struct Inbox::State : std::enable_shared_from_this<State> {
    struct Given {
        Turn turn;
        coord::Stat stat;
    };

    State(coord::Client& of_agent, InboxOptions given)
        : client(of_agent),
          options(std::move(given)),
          retry(client.io()),
          cache(client,
                offers_path(options.node),
                1,
                {.put = [this](const auto& znode) { put(znode); },
                 .removed = [this](auto path, auto) { remove(path); },
                 .settled = [this](auto) { look(); }}) {}

    // ---- offers

    void publish_offers() {
        are_offers_due = true;
        if (is_started && !std::exchange(is_offering, true))
            coord::spawn(client.io(), "offers", write_offers(shared_from_this()));
    }

    static coord::Task<void> write_offers(std::shared_ptr<State> self) {
        while (self->is_started && std::exchange(self->are_offers_due, false)) {
            const auto error = co_await self->write_offers_once();
            if (!error || !self->is_started) continue;
            self->are_offers_due = true;
            self->retry.expires_after(std::chrono::seconds(1));
            co_await self->retry.async_wait(coord::use_tuple);
        }
        self->is_offering = false;
    }

    coord::Task<coord::Error> write_offers_once() {
        bool has_folder = false;
        const auto edit = [&](std::optional<std::string>& content, const coord::Stat&) {
            if (content || !offers.offers.empty()) content = encode(offers);
            has_folder = content.has_value();
        };
        const auto error = co_await coord::update_znode(client, offers_path(options.node), edit);
        if (!error && has_folder && is_started && !std::exchange(is_following, true)) cache.start();
        co_return error;
    }

    // ---- turns

    void put(const coord::CachedZnode& znode) {
        const auto number = parse_number(coord::node_name(znode.path));
        auto read = decode_turn(znode.data);
        if (!number || !read.value) return;
        auto& turn = *read.value;
        const auto duty = duties.find(*number);
        if (duty != duties.end() && turn.is_cancelled) duty->second->turn.is_cancelled = true;
        // The reports of a duty come back here, and must not be resumed when it has ended.
        const bool is_own = is_unfinished(turn) && taken.contains({*number, turn.step});
        if (turn.state == TurnState::ordered || (is_unfinished(turn) && !is_own))
            due.insert_or_assign(*number, Given{std::move(turn), znode.stat});
        else
            due.erase(*number);
    }

    void remove(std::string_view path) {
        const auto number = parse_number(coord::node_name(path)).value_or(0);
        due.erase(number);
        std::erase_if(taken, [number](const auto& step) { return step.first == number; });
        if (const auto duty = duties.find(number); duty != duties.end()) duty->second->abandon();
    }

    void look() {
        if (!is_started || due.empty() || !options.is_ready()) return;
        std::erase_if(due, [this](const auto& entry) {
            const auto& [number, given] = entry;
            if (duties.contains(number)) return false;  // The step before has not returned yet.
            const auto duty = std::make_shared<TurnDuty>(client, options.node, number, given.turn);
            duties.emplace(number, duty);
            taken.emplace(number, given.turn.step);
            coord::spawn(client.io(), "turn", take(shared_from_this(), duty, given.stat));
            return true;
        });
    }

    static coord::Task<void>
    take(std::shared_ptr<State> self, std::shared_ptr<TurnDuty> duty, coord::Stat stat) {
        const bool is_new = !is_unfinished(duty->turn);
        bool is_ours = !is_new;
        if (is_new) is_ours = co_await duty->claim(stat);
        if (is_ours) co_await self->carry_out(duty, is_new);
        self->duties.erase(duty->number);
        self->look();
    }

    coord::Task<void> carry_out(std::shared_ptr<TurnDuty> duty, bool is_new) {
        auto& turn = duty->turn;
        auto& log = coord::logger("agent.orders");
        log.info("turn {} job={} kind={} name={} step={} by=\"{}\"",
                 is_new ? "claimed" : "resumed",
                 duty->number,
                 turn.kind,
                 turn.name,
                 turn.step,
                 turn.by);
        const auto performer = performers.find(turn.kind);
        turn.why = is_new ? why_refused(*duty) : std::move(turn.why);
        if (is_new && !turn.why.empty())
            turn.state = TurnState::refused;
        else if (performer != performers.end() && is_new)
            co_await performer->second->perform(duty);
        else if (performer != performers.end())
            co_await performer->second->resume(duty);
        if (duty->is_abandoned()) co_return;
        if (!is_over(turn.state)) turn.state = TurnState::unknown;
        log.info("turn ended job={} state={}", duty->number, word(turn.state));
        results[turn.state].add();
        co_await duty->commit();
    }

    [[nodiscard]] std::string why_refused(const TurnDuty& duty) const {
        const auto& turn = duty.turn;
        if (auto why = options.why_off(); !why.empty()) return why;
        if (duty.is_stale()) return "the order is older than " + net::short_duration(rest_max);
        if (offers.has(turn.kind, turn.name)) return {};
        return "its configuration has no [[" + turn.kind + "]] \"" + turn.name + "\"";
    }

    coord::Client& client;
    const InboxOptions options;
    std::map<std::string, Performer*> performers;  // by kind
    Offers offers;
    std::map<Number, Given> due;
    std::map<Number, std::shared_ptr<TurnDuty>> duties;
    std::set<std::pair<Number, std::string>> taken;  // by this process: orders and their steps
    boost::asio::steady_timer retry;
    bool is_started = false;
    bool is_following = false;
    bool is_offering = false;
    bool are_offers_due = false;
    coord::MetricSet metrics;
    coord::CounterArray<words(TurnState()).size()> results{
        {metrics, "roster_order_turns_total", "Turns that this host has ended, by state.", "state"},
        words(TurnState())};
    coord::TreeCache cache;
};

Inbox::Inbox(coord::Client& client, InboxOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {}
Inbox::~Inbox() { stop(); }

void Inbox::add(const std::string& kind, Performer& performer) {
    state_->performers[kind] = &performer;
}

void Inbox::offer(const std::string& kind, std::vector<Offer> offers) {
    auto& all = state_->offers.offers;
    std::erase_if(all, [&kind](const auto& offer) { return offer.kind == kind; });
    for (auto& offer : offers) {
        offer.kind = kind;
        all.push_back(std::move(offer));
    }
    state_->publish_offers();
}

void Inbox::start() {
    state_->is_started = true;
    state_->publish_offers();
}

void Inbox::stop() {
    state_->is_started = false;
    state_->cache.stop();
    state_->retry.cancel();
    for (const auto& [number, duty] : state_->duties) duty->abandon();
}

// The core may have been restored from a backup that lacks the offers.
void Inbox::on_session_state(coord::SessionState state) {
    if (state == coord::SessionState::expired) state_->publish_offers();
}

void Inbox::look() { state_->look(); }
bool Inbox::is_performing(Number number) const { return state_->duties.contains(number); }
std::vector<coord::Metric> Inbox::metrics() const { return state_->metrics.read(); }

}  // namespace agent::jobs
