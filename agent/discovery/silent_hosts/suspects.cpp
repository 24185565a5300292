#include "agent/discovery/silent_hosts/suspects.hpp"

#include <algorithm>
#include <utility>

namespace agent::silent_hosts {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;

// The last knock is sent more than a second after the first unanswered packet, and has a round's time.
constexpr std::uint32_t silent_rounds = 11;
// Packet loss must not explain it, so the server knocks seven times at least, and a witness five times.
constexpr std::uint32_t server_begins_at_max = 4;
constexpr std::uint32_t witness_begins_at_max = 6;
// Most suspicions come from one lost packet. They end within these, and cost no write.
constexpr std::uint32_t rounds_before_asking = 2;
constexpr auto decided_round = 500ms;  // once the host has answered, or is silent
constexpr auto boots_within = 10s;     // By then its agent is back, or its session has ended.

constexpr unsigned flaps_from_mark = 3;
constexpr auto flaps_within = std::chrono::minutes(10);  // from one mark to the next
constexpr auto flapping_stays_out = 4s;                  // It doubles with each further mark.
constexpr unsigned doublings_max = 3;
constexpr std::size_t flapping_max = 10'000;

}  // namespace

bool Suspects::Case::is_silent() const { return rounds >= silent_rounds; }

void Suspects::suspect(const std::string& host,
                       std::int64_t id,
                       std::chrono::milliseconds unanswered,
                       Time now) {
    const auto is_own = [](const auto& one) { return one.second.id != 0; };
    if (std::cmp_greater_equal(std::ranges::count_if(cases_, is_own), suspects_max)) return;
    const auto rounds = std::min<std::int64_t>(unanswered / round, server_begins_at_max);
    auto& of =
        cases_.try_emplace(host, Case{now, static_cast<std::uint32_t>(rounds)}).first->second;
    of.ends = Time::max();
    if (of.id != 0) return;
    of.id = id;
    of.asks_at = std::min(of.rounds + rounds_before_asking, witness_begins_at_max);
}

void Suspects::acquit(const std::string& host, Time now) {
    const auto found = cases_.find(host);
    if (found == cases_.end() || found->second.id == 0) return;
    found->second = {.due = now + decided_round, .has_answered = true};
    end_mark(host, now);
}

void Suspects::note_closed(const std::string& host, Time now) {
    const auto found = cases_.find(host);
    if (found != cases_.end() && has_lasting_mark(host))
        found->second.ends = now + boots_within;
    else
        acquit(host, now);
}

bool Suspects::has_lasting_mark(const std::string& host) const {
    return marks_.contains(host) && marks_.at(host) == Time::max();
}

void Suspects::forget(const std::string& host) {
    cases_.erase(host);
    marks_.erase(host);
}

void Suspects::take(const std::string& node, Statement statement, Time now) {
    statements_.erase(node);
    if (statement == Statement() || statements_.size() >= statements_max) return;
    for (const auto& ask : statement.asks)
        if (cases_.size() < 2 * suspects_max)
            cases_.try_emplace(ask.host, Case{now, std::min(ask.rounds, witness_begins_at_max)});
    statements_.emplace(node, std::move(statement));
}

void Suspects::note_marked(const std::string& host, Time now) {
    std::erase_if(flapping_, [&](const auto& one) { return now - one.second.last > flaps_within; });
    if (flapping_.size() >= flapping_max) return;
    auto& of = flapping_[host];
    of = {of.marks + 1, now};
}

std::vector<std::string> Suspects::take_due(Time now) {
    std::set<std::string_view> asked;
    for (const auto& [node, statement] : statements_)
        for (const auto& ask : statement.asks) asked.insert(ask.host);
    std::erase_if(
        cases_, [&](const auto& one) { return one.second.id == 0 && !asked.contains(one.first); });
    std::vector<std::string> due;
    for (auto& [host, of] : cases_) {
        if (begin_round(of, now)) due.push_back(host);
        if (of.id != 0) judge(host, of, now);
    }
    std::erase_if(marks_, [&](const auto& mark) { return mark.second <= now; });
    return due;
}

bool Suspects::begin_round(Case& of, Time now) {
    if (now < of.due) return false;
    // An answer may be waiting for this thread, and a pause is no evidence.
    const bool is_late = now - of.due > round;
    if (is_late && !of.is_silent())
        of.rounds = 0;
    else if (of.is_knocking && !of.is_silent())
        ++of.rounds;
    of.is_knocking = true;
    of.has_answered = of.has_answered && !of.is_silent();
    of.is_asking = of.is_asking || (of.id != 0 && of.rounds >= of.asks_at);
    of.due = (is_late ? now : of.due) + (of.is_silent() ? decided_round : round);
    return true;
}

void Suspects::judge(const std::string& host, const Case& of, Time now) {
    bool is_confirmed = false;
    bool is_heard = of.has_answered;
    for (const auto& [node, statement] : statements_) {
        const auto seen = std::ranges::find(statement.saw, of.id, &Observation::id);
        if (seen != statement.saw.end()) (seen->is_silent ? is_confirmed : is_heard) = true;
    }
    if (of.ends != Time::max() && (is_heard || now >= of.ends))
        acquit(host, now);
    else if (is_heard)
        end_mark(host, now);
    else if (is_confirmed && of.is_silent())
        marks_[host] = Time::max();
}

void Suspects::end_mark(const std::string& host, Time now) {
    if (!has_lasting_mark(host)) return;
    const auto mark = marks_.find(host);
    const auto marks = flapping_.contains(host) ? flapping_.at(host).marks : 0;
    mark->second = now;
    if (marks >= flaps_from_mark)
        mark->second +=
            flapping_stays_out * (1U << std::min(marks - flaps_from_mark, doublings_max));
}

void Suspects::note_answer(const std::string& host, Time now, bool is_refusal) {
    const auto found = cases_.find(host);
    if (found == cases_.end() || (is_refusal && found->second.is_silent())) return;
    auto& of = found->second;
    of.due = now + decided_round;
    of.rounds = 0;
    of.is_knocking = false;
    of.has_answered = true;
}

void Suspects::note_untried(const std::string& host) {
    const auto found = cases_.find(host);
    if (found == cases_.end()) return;
    found->second.rounds = 0;
    found->second.is_knocking = false;
}

Suspects::Time Suspects::next_due() const {
    auto due = Time::max();
    for (const auto& [host, of] : cases_) due = std::min(due, of.due);
    for (const auto& [host, until] : marks_) due = std::min(due, until);
    return due;
}

Statement Suspects::statement() const {
    Statement own;
    for (const auto& [host, of] : cases_)
        if (of.is_asking) own.asks.push_back({host, of.id, of.asks_at});
    for (const auto& [node, statement] : statements_) {
        for (const auto& ask : statement.asks) {
            const auto found = cases_.find(ask.host);
            if (found == cases_.end() || own.saw.size() >= 2 * suspects_max) continue;
            const auto& of = found->second;
            // This server's own connection has shown that nothing is in the way.
            const bool is_sure = of.is_silent() && (of.id != 0 || can_reach_(ask.host));
            if (is_sure || of.has_answered) own.saw.push_back({ask.id, is_sure});
        }
    }
    return own;
}

Suspects::Names Suspects::marks() const {
    Names names;
    for (const auto& [host, until] : marks_) names.insert(host);
    return names;
}

}  // namespace agent::silent_hosts
