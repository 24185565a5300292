#pragma once
// Tracks when each session expires.
//
// Fed by:  RequestProcessor: opened and closed sessions, and all activity.
// Read by: RequestProcessor. On the leader, it proposes to close the sessions that expire()
//          returns.
// Thread:  coord. No clock: the time is an argument.
// Holds:   a session expires when it has not been touched for its timeout, at most one tick later.
//          If its server has fallen silent, the timeout counts from that server's last report: the
//          touches after it are lost, and the client needs time to find another server.
//          Time in which the servers are behind does not count, up to a minute since the last touch.
// Source:  ZooKeeper 3.8 SessionTrackerImpl, ExpiryQueue.

#include "coord/proto/records.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <vector>

namespace coord {

class SessionTracker {
public:
    using Time = std::chrono::steady_clock::time_point;
    using OwnerOf = std::function<std::uint64_t(SessionId)>;  // the server of a session's client

    static constexpr std::chrono::seconds delay_max{60};

    explicit SessionTracker(std::chrono::milliseconds tick);

    void open(SessionId id, std::chrono::milliseconds timeout, Time now);
    void close(SessionId id);
    // Restarts the timeout. Returns false if the session is unknown or closing.
    bool touch(SessionId id, Time now);
    // Another server has reported the sessions that it has heard from, as it does twice a tick.
    void reported(std::uint64_t server, Time now) { reports_[server] = now; }
    // The servers could not attend to their clients for so long, until now.
    void note_delay(Time::duration delay, Time now) {
        delays_ += delay;
        delayed_until_ = now;
    }
    // Sets the timeout that a client negotiated when it reconnected.
    void set_timeout(SessionId id, std::chrono::milliseconds timeout, Time now);
    // Call this when a command to close the session has been proposed. After that, touch() fails
    // and expire() skips it.
    void begin_closing(SessionId id);

    // Returns the sessions that have expired and marks them as closing.
    std::vector<SessionId> expire(Time now, const OwnerOf& owner_of = {});
    // Gives every session its full timeout, and marks none as closing. For a new leader, which has
    // not seen any activity.
    void restart(Time now);
    void clear();

    [[nodiscard]] bool is_open(SessionId id) const;
    [[nodiscard]] std::chrono::milliseconds timeout(SessionId id) const;
    [[nodiscard]] std::size_t size() const { return sessions_.size(); }
    // The sessions by the time at which they expire, for the four-letter word `dump`.
    [[nodiscard]] std::map<Time, std::vector<SessionId>> sets() const;

private:
    struct Session {
        std::chrono::milliseconds timeout{};
        Time expiry;  // a tick boundary, which each touch moves
        // Its key in buckets_. expire() updates it lazily, because sessions are touched often.
        Time bucket;
        Time::duration delays{};  // delays_ at the last touch
        bool closing = false;
        bool is_extended = false;  // since the last touch, because its server is silent
    };

    [[nodiscard]] Time expiry(std::chrono::milliseconds timeout, Time now) const;
    [[nodiscard]] Time delayed_expiry(const Session& session) const;
    void enter(SessionId id, Session& session);
    void extend_if_silent(std::uint64_t server, Session& session, Time now) const;

    const std::chrono::milliseconds tick_;
    std::unordered_map<SessionId, Session> sessions_;
    std::map<Time, std::vector<SessionId>> buckets_;
    std::map<std::uint64_t, Time> reports_;  // the last one of each server
    Time::duration delays_{};
    Time delayed_until_;
};

}  // namespace coord
