#include "agent/discovery/connections/silence.hpp"

#include "agent/base/model/shell_word.hpp"
#include "agent/discovery/connections/endpoints.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cassert>
#include <utility>

namespace agent::connections {
namespace {

Silence::Peer peer_in(const Silence::Look& look, const host::Endpoint& endpoint) {
    const auto found = look.peers.find(endpoint);
    return found == look.peers.end() ? Silence::Peer() : found->second;
}

}  // namespace

void Silence::Peer::add(const host::TcpConnection& connection) {
    is_connected = is_connected || connection.inode != 0;
    retransmits = retransmits || connection.retransmits;
    heard = std::max(heard, connection.heard);
    round_trip = std::max(round_trip, connection.round_trip);
}

void Silence::publish(const catalog::Publication& publication, Time now) {
    for (const auto& [before, after] : publication.services) {
        const auto& name = (after ? after : before)->name;
        for (const auto& gone : answered_.put(name, after)) {
            if (unreachable_.erase(gone) > 0) changed_services_.insert(name);
            if (!rules_.close_dead || suspects_.size() >= suspects_max) continue;
            auto& suspect = suspects_[gone];
            suspect.has_just_gone = true;
            suspect.is_guess = false;
            suspect.deaths = suspect.survivals = 0;
            suspect.next = now;
        }
    }
}

// An endpoint that is being tested stays as it is.
std::vector<Silence::Test>
Silence::suspect(const std::set<host::Endpoint>& failed, bool is_guess, Time now) {
    std::vector<Test> tests;
    for (const auto& to : failed) {
        if (!answered_.contains(to) || suspects_.size() >= suspects_max) continue;
        const auto [place, is_new] = suspects_.try_emplace(to, Suspect{.is_guess = is_guess});
        auto& suspect = place->second;
        if (!is_new && (is_guess || suspect.is_guess || suspect.phase != Phase::waiting)) continue;
        suspect.has_failed = true;
        if (is_new && tests_ < tests_max) tests.push_back(begin_test(to, suspect, {}, now));
    }
    return tests;
}

std::set<host::Endpoint> Silence::guess(const boost::asio::ip::address& address, Time now) {
    const auto known = guess_pauses_.find(address);
    if (known != guess_pauses_.end() && now < known->second.until) return {};
    auto endpoints = answered_.find_all(address);
    if (endpoints.empty()) return endpoints;
    if (guess_pauses_.size() >= suspects_max) guess_pauses_.clear();
    auto& [until, length] = guess_pauses_[address];
    const bool goes_on = now < until + length;
    length = goes_on ? std::min<std::chrono::milliseconds>(2 * length, guess_pause_max)
                     : pause_in_answers;
    until = now + std::max(length, pause_per_guess * std::ssize(endpoints));
    std::erase_if(endpoints, [this](const auto& one) { return unreachable_.contains(one); });
    return endpoints;
}

void Silence::forget_guesses() {
    for (auto& [to, suspect] : suspects_) {
        if (!suspect.is_guess) continue;
        suspect.has_failed = false;
        take_back(to);
    }
}

Silence::Need Silence::need(Time now) const {
    auto need = Need::none;
    for (const auto& [to, suspect] : suspects_) {
        if (suspect.phase == Phase::timed_out && suspect.deaths == 0) return Need::urgent;
        if (suspect.phase != Phase::testing && suspect.next <= now) need = Need::due;
    }
    return need;
}

std::set<host::Endpoint> Silence::suspects() const {
    std::set<host::Endpoint> endpoints;
    for (const auto& [to, suspect] : suspects_) endpoints.insert(endpoints.end(), to);
    return endpoints;
}

Silence::Steps Silence::judge(const Look& look) {
    for (const auto& [to, peer] : look.peers)
        if (peer.retransmits && answered_.contains(to) && suspects_.size() < suspects_max)
            suspects_.try_emplace(to);
    Steps steps;
    for (auto one = suspects_.begin(); one != suspects_.end();) {
        auto& [to, suspect] = *one;
        const bool is_due = suspect.next <= look.at;
        bool stays = true;
        if (is_due && suspect.phase == Phase::timed_out)
            conclude(to, suspect, look, steps);
        else if (is_due && suspect.phase == Phase::waiting)
            stays = follow(to, suspect, look, steps);
        one = stays ? std::next(one) : suspects_.erase(one);
    }
    // Only now: all instances of a service may have become silent in this look.
    std::erase_if(steps.to_close, [this](const auto& dead) {
        auto& was_last = suspects_.at(dead.first).was_last;
        was_last = !answered_.has_others(dead.first, unreachable_, rules_.find_corrected);
        return was_last;
    });
    return steps;
}

// Starts a test if there is a reason. Returns whether the endpoint is still a suspect.
bool Silence::follow(const host::Endpoint& to, Suspect& suspect, const Look& look, Steps& steps) {
    const auto peer = peer_in(look, to);
    if (answered_.contains(to)) {
        if (peer.retransmits) suspect.is_guess = false;
        if (!peer.retransmits && !suspect.has_failed && !unreachable_.contains(to)) return false;
    } else {
        const bool may_be_used = suspect.has_just_gone && look.has_containers;
        if (!rules_.close_dead || !(peer.is_connected || may_be_used)) return false;
        // Traffic proves that it lives, and so does not need a test.
        const bool is_heard = peer.heard > look.at - timeout_min;
        const bool rests = suspect.survivals >= frequent_tests_max &&
                           look.at < suspect.tested + pause_while_it_lives;
        if (!peer.retransmits && (is_heard || rests)) {
            pause(to, suspect, look.at);
            return true;
        }
        // A test on suspicion alone leaves room for the others.
        if (!peer.is_connected && tests_ >= tests_max / 4) return true;
    }
    if (tests_ < tests_max) steps.tests.push_back(begin_test(to, suspect, peer, look.at));
    return true;
}

Silence::Test
Silence::begin_test(const host::Endpoint& to, Suspect& suspect, const Peer& peer, Time now) {
    auto round_trip = peer.round_trip;
    const auto known = round_trips_.find(to);
    if (round_trip.count() == 0 && known != round_trips_.end()) round_trip = known->second;
    const auto timeout =
        std::max(timeout_min, std::chrono::ceil<std::chrono::milliseconds>(3 * round_trip));
    // Later tests wait longer, so that an instance that is merely far away comes back.
    const auto factor = std::min(suspect.deaths + 1, 4U);
    ++tests_;
    suspect.phase = Phase::testing;
    suspect.tested = now;
    suspect.was_gone = !answered_.contains(to);
    suspect.has_just_gone = suspect.has_failed = false;
    return {to, std::min(timeout * factor, timeout_max)};
}

void Silence::report(const host::Endpoint& to,
                     Outcome outcome,
                     std::chrono::microseconds round_trip,
                     Time now) {
    auto& suspect = suspects_.at(to);
    assert(suspect.phase == Phase::testing);
    --tests_;
    if (suspect.is_guess && outcome != Outcome::refused && outcome != Outcome::accepted)
        outcome = Outcome::untried;
    if (outcome == Outcome::timed_out) {
        suspect.phase = Phase::timed_out;
        suspect.survivals = 0;
        suspect.next = now;
        return;
    }
    suspect.deaths = 0;
    ++suspect.survivals;
    if (outcome == Outcome::refused || outcome == Outcome::no_route)
        leave_out(to, suspect, outcome == Outcome::refused, now);
    if (outcome == Outcome::accepted) take_back(to);
    pause(to, suspect, now);
    if (outcome != Outcome::accepted) return;
    if (round_trips_.size() >= suspects_max) round_trips_.clear();
    round_trips_[to] = round_trip;
}

// Its test has timed out.
void Silence::conclude(const host::Endpoint& to, Suspect& suspect, const Look& look, Steps& steps) {
    const auto peer = peer_in(look, to);
    const bool has_returned = suspect.was_gone && answered_.contains(to);
    const bool is_dead = peer.heard < suspect.tested && !has_returned;
    if (is_dead && steps.to_close.size() == dead_endpoints_max) return;
    pause(to, suspect, look.at);
    suspect.deaths = is_dead ? suspect.deaths + 1 : 0;
    if (!is_dead) return;
    leave_out(to, suspect, false, look.at);
    // Sockets that survive a request are spared ones, so further requests become rare.
    const bool is_worth_asking =
        peer.retransmits || suspect.was_last || std::has_single_bit(suspect.deaths);
    if (rules_.close_dead && is_worth_asking && (peer.is_connected || look.has_containers))
        steps.to_close[to] = suspect.tested;
}

void Silence::pause(const host::Endpoint& to, Suspect& suspect, Time now) const {
    suspect.phase = Phase::waiting;
    auto length = answered_.contains(to) ? pause_in_answers : pause_when_gone;
    if (unreachable_.contains(to)) {
        if (suspect.survivals >= frequent_tests_max) length = pause_while_it_refuses;
        length = std::max(length, pause_per_unreachable * std::ssize(unreachable_));
    }
    suspect.next = now + length;
}

void Silence::leave_out(const host::Endpoint& to, Suspect& suspect, bool refuses, Time now) {
    if (suspect.was_gone || !answered_.contains(to)) return;
    const bool is_new = unreachable_.insert(to).second;
    if (is_new) {
        suspect.unreachable_since = now;
        suspect.node = answered_.node_at(to);
        suspect.survivals = 0;
    }
    if (std::exchange(suspect.refuses, refuses) != refuses || is_new)
        changed_services_.merge(answered_.services_at(to));
}

void Silence::take_back(const host::Endpoint& to) {
    if (unreachable_.erase(to) > 0) changed_services_.merge(answered_.services_at(to));
}

std::optional<Unreachable> Silence::take_change() {
    if (changed_services_.empty()) return std::nullopt;
    Unreachable now{unreachable_, std::exchange(changed_services_, {})};
    for (const auto& to : unreachable_) {
        if (suspects_.at(to).refuses) now.refusing.insert(to);
        now.services.merge(answered_.services_at(to));
    }
    return now;
}

std::vector<coord::Metric> Silence::metrics() const {
    std::vector<coord::Metric> metrics{
        {coord::MetricKind::gauge,
         "roster_unreachable_instances",
         "Addresses and ports of instances that this host cannot connect to.",
         static_cast<double>(unreachable_.size())}};
    for (const auto& to : unreachable_) {
        if (metrics.size() > unreachable_metrics_max) break;
        const auto& suspect = suspects_.at(to);
        metrics.push_back({coord::MetricKind::gauge,
                           "roster_instance_unreachable",
                           "An instance that this host cannot connect to.",
                           1,
                           {{"service", *answered_.services_at(to).begin()},
                            {"node", suspect.node},
                            {"address", format_endpoint(to)},
                            {"why", suspect.refuses ? "refused" : "silent"}}});
    }
    return metrics;
}

// One problem for each host, however many of its services are unreachable.
Problems Silence::problems(Time now) const {
    std::map<std::string, std::set<std::string>> services;  // by node
    for (const auto& to : unreachable_) {
        const auto& suspect = suspects_.at(to);
        if (!suspect.is_guess && now - suspect.unreachable_since >= rules_.problem_after)
            services[suspect.node].merge(answered_.services_at(to));
    }
    Problems problems;
    for (const auto& [node, names] : services) {
        if (problems.size() == unreachable_hosts_max) {
            problems.back().text += ", nor instances on further hosts";
            break;
        }
        const auto& first = *names.begin();
        const auto more = names.size() > 1 ? fmt::format(" and {} more", names.size() - 1) : "";
        problems.push_back(
            {.name = is_not_reached,
             .text = fmt::format("{} cannot reach {}{} on {}", rules_.node, first, more, node),
             .about = node,
             .service = more.empty() ? first : "",
             .next = "roster services " + shell_argument(first)});
    }
    return problems;
}

}  // namespace agent::connections
