#include "coord/server/session_tracker.hpp"

#include <algorithm>
#include <cassert>

namespace coord {

SessionTracker::SessionTracker(std::chrono::milliseconds tick) : tick_(tick) {
    assert(tick.count() > 0);
}

SessionTracker::Time SessionTracker::expiry(std::chrono::milliseconds timeout, Time now) const {
    const auto due =
        std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch()) + timeout;
    return Time((due / tick_ + 1) * tick_);
}

// After a pause, the input that has waited touches its sessions before the tick notes the delay.
SessionTracker::Time SessionTracker::delayed_expiry(const Session& session) const {
    const auto delay = std::min<Time::duration>(delays_ - session.delays, delay_max);
    const auto latest = std::max(session.expiry, expiry(session.timeout, delayed_until_));
    return std::min(session.expiry + delay, latest);
}

void SessionTracker::enter(SessionId id, Session& session) {
    session.bucket = delayed_expiry(session);
    buckets_[session.bucket].push_back(id);
}

void SessionTracker::open(SessionId id, std::chrono::milliseconds timeout, Time now) {
    auto& session = sessions_[id];
    session = {timeout, expiry(timeout, now), {}, delays_};
    enter(id, session);
}

void SessionTracker::close(SessionId id) { sessions_.erase(id); }

bool SessionTracker::touch(SessionId id, Time now) {
    const auto at = sessions_.find(id);
    if (at == sessions_.end() || at->second.closing) return false;
    at->second.expiry = std::max(at->second.expiry, expiry(at->second.timeout, now));
    at->second.delays = delays_;
    at->second.is_extended = false;
    return true;
}

void SessionTracker::set_timeout(SessionId id, std::chrono::milliseconds timeout, Time now) {
    const auto at = sessions_.find(id);
    if (at == sessions_.end() || at->second.closing) return;
    auto& session = at->second;
    session.timeout = timeout;
    session.expiry = expiry(timeout, now);
    session.delays = delays_;
    if (session.expiry < session.bucket) enter(id, session);
}

void SessionTracker::begin_closing(SessionId id) {
    const auto at = sessions_.find(id);
    if (at != sessions_.end()) at->second.closing = true;
}

// Only once: an idle server of release 0.2.0 sends no reports, so it may seem silent again and again.
void SessionTracker::extend_if_silent(std::uint64_t server, Session& session, Time now) const {
    const auto last = reports_.find(server);
    if (session.is_extended || last == reports_.end() || now - last->second <= tick_) return;
    session.is_extended = true;
    session.expiry = std::max(session.expiry, expiry(session.timeout, last->second));
}

std::vector<SessionId> SessionTracker::expire(Time now, const OwnerOf& owner_of) {
    std::vector<SessionId> expired;
    while (!buckets_.empty() && buckets_.begin()->first <= now) {
        const auto bucket = buckets_.extract(buckets_.begin());
        for (const auto id : bucket.mapped()) {
            const auto at = sessions_.find(id);
            if (at == sessions_.end() || at->second.bucket != bucket.key()) continue;
            auto& session = at->second;
            if (session.closing) continue;
            if (delayed_expiry(session) <= now && owner_of)
                extend_if_silent(owner_of(id), session, now);
            if (delayed_expiry(session) > now) {
                enter(id, session);
            } else {
                session.closing = true;
                expired.push_back(id);
            }
        }
    }
    return expired;
}

void SessionTracker::restart(Time now) {
    buckets_.clear();
    reports_.clear();
    for (auto& [id, session] : sessions_) {
        session.closing = false;
        session.is_extended = false;
        session.delays = delays_;
        session.expiry = expiry(session.timeout, now);
        enter(id, session);
    }
}

void SessionTracker::clear() {
    sessions_.clear();
    buckets_.clear();
}

bool SessionTracker::is_open(SessionId id) const {
    const auto at = sessions_.find(id);
    return at != sessions_.end() && !at->second.closing;
}

std::chrono::milliseconds SessionTracker::timeout(SessionId id) const {
    const auto at = sessions_.find(id);
    return at == sessions_.end() ? std::chrono::milliseconds{} : at->second.timeout;
}

std::map<SessionTracker::Time, std::vector<SessionId>> SessionTracker::sets() const {
    std::map<Time, std::vector<SessionId>> sets;
    for (const auto& [id, session] : sessions_) sets[session.expiry].push_back(id);
    for (auto& set : sets) std::sort(set.second.begin(), set.second.end());
    return sets;
}

}  // namespace coord
