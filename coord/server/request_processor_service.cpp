// Handles changes of leadership: which clients are served, and what happens to writes in flight.
#include "coord/base/log.hpp"
#include "coord/server/request_processor.hpp"

#include <array>
#include <cassert>
#include <cstring>
#include <openssl/rand.h>
#include <utility>

namespace coord {
namespace {

constexpr std::size_t sessions_per_message = 100'000;
// After this time, entries in flight are retransmitted. Duplicates are skipped when they are
// applied.
constexpr std::chrono::milliseconds resend_after{2000};

std::uint64_t random_incarnation() {
    std::array<unsigned char, sizeof(std::uint64_t)> bytes{};
    const auto ok = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
    assert(ok == 1);
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data(), sizeof(number));
    return number;
}

}  // namespace

void RequestProcessor::set_member(MemberId self) {
    self_ = self;
    writes_.set_origin(number(self), random_incarnation());
}

void RequestProcessor::standing_changed(const Standing& standing, Time now) {
    now_ = now;
    const auto before = std::exchange(standing_, standing);
    const bool leads_now = is_leading() && before.role != Role::leader;
    // A new leader does not know when each session was last active, so every session gets its full
    // timeout. It also does not know which sessions the old leader had started to close.
    if (is_leading() != (before.role == Role::leader)) {
        tracker_.restart(now);
        delay_ = {};
    }
    published_members_.reset();
    const bool is_other = standing.leader != before.leader || standing.term != before.term;
    if (standing.leader != MemberId{0} && (is_other || leads_now)) {
        if (writes_.entries_in_flight() > 0) counters_.retransmitted.add();
        writes_.retransmit();
        applied_own_ = now;
        wake_once();
    }
    if (standing.is_current) {
        leaderless_since_.reset();
        serve();
        return;
    }
    if (!leaderless_since_) leaderless_since_ = now;
    if (service_ == Service::full) {
        logger("coord.server")
            .warn("no leader, only reads are served term={}", number(standing.term));
        service_ = Service::bridging;
    }
    wake_once();
}

// Called once an entry of the leader's term has been applied. Then everything committed before has
// been applied, too (Raft §8).
void RequestProcessor::serve() {
    if (service_ == Service::full) return;
    // Clients in read-only mode must reconnect to learn that they may write again.
    if (service_ == Service::read_only) end_all();
    service_ = Service::full;
    logger("coord.server")
        .info("serving zxid=0x{:x} sessions={} leading={}",
              static_cast<std::uint64_t>(state_.last_zxid()),
              tracker_.size(),
              is_leading());
    greet_waiting();
    wake_once();
}

void RequestProcessor::serve_less(Service service) {
    if (service_ == service) return;
    service_ = service;
    logger("coord.server").warn("stopped serving: no leader read_only={}", is_read_only());
    abandon_writes();
    end_all();
    greet_waiting();
    wake_once();
}

// Returns true if clients that request a session should wait for a leader.
bool RequestProcessor::may_join() const {
    return service_ != Service::bridging ||
           now_ - leaderless_since_.value_or(now_) < options_.leaderless_joining_max;
}

void RequestProcessor::greet_waiting() {
    for (const auto& waiting : std::exchange(waiting_, {})) {
        if (waiting->phase != Phase::joining) continue;
        greet(*waiting, std::exchange(waiting->greeting, {}));
        mark_dirty(*waiting);
    }
}

// It is not known whether the writes in flight will be committed. So their connections are closed
// without a response, and the client reports ConnectionLoss. Its session survives.
void RequestProcessor::abandon_writes() {
    resuming_.clear();
    for (const auto& ticket : writes_.abandon(random_incarnation())) {
        if (!ticket.from || ticket.from->phase == Phase::ending) continue;
        if (ticket.from->phase == Phase::gone) continue;
        counters_.dropped_unknown_fate.add();
        end(*ticket.from);
    }
}

void RequestProcessor::end_all() {
    while (!attached_.empty()) end(*attached_.begin()->second);
}

void RequestProcessor::tick(Time now) {
    now_ = now;
    if (leaderless_since_ && now - *leaderless_since_ >= options_.leaderless_max) {
        serve_less(options_.read_only_mode ? Service::read_only : Service::none);
    }
    if (is_leading() && delay_.count() > 0) {
        counters_.sessions_delayed.add(delay_);
        tracker_.note_delay(std::exchange(delay_, {}), now);
    }
    if (!may_join()) greet_waiting();
    end_unentitled_followers();
    resume_slowed();
    // With a full disk, a server cannot take the first entry of a new leader. Its clients still live.
    const bool follows = standing_.role == Role::follower && standing_.leader != MemberId{0};
    if (service_ == Service::bridging && follows) report_touches();
    if (writes_.entries_in_flight() == 0) {
        applied_own_ = now;
    } else if (!is_alone() && now - applied_own_ >= resend_after) {
        counters_.retransmitted.add();
        writes_.retransmit();
        applied_own_ = now;
    }
    if (writes_.entries_in_flight() > 0) wake_once();  // The link to the leader may have been full.
    // At every half tick, even if the last call was late and this one is early.
    if (service_ == Service::full && !is_leading() &&
        now - reported_touches_ >= options_.tick / 8) {
        reported_touches_ = now;
        report_touches();
    }
}

void RequestProcessor::leader_linked() {
    writes_.retransmit();
    wake_once();
}

// An empty report is sent, too: it tells the leader that this server is not silent.
void RequestProcessor::report_touches() {
    Touches touches{number(standing_.term), {}};
    if (std::exchange(delay_, {}).count() > 0) touches.sessions.push_back(is_behind_mark);
    const auto send = [&] {
        surroundings_.touch(touches);
        touches.sessions.clear();
    };
    for (const auto& [session, conversation] : attached_) {
        if (!std::exchange(conversation->touched, false)) continue;
        touches.sessions.push_back(session);
        if (touches.sessions.size() >= sessions_per_message) send();
    }
    send();
}

void RequestProcessor::touched(MemberId from, const std::vector<SessionId>& sessions, Time now) {
    now_ = now;
    if (!is_leading()) return;
    tracker_.reported(number(from), now);
    if (!sessions.empty() && sessions.front() == is_behind_mark) note_behind(options_.tick / 2);
    for (const auto session : sessions) tracker_.touch(session, now);
}

}  // namespace coord
