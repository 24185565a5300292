#pragma once
// Knows until when an ephemeral znode of ours is certain to exist. The owner of a lock through such
// a znode must stop before another client can own it, even if the ensemble cannot be reached.
//
// Fed by:  the Client's states and events; a request every twelfth of the session timeout, or every
//          quarter while we wait for the lock.
// Read by: Lock, Semaphore; the workers of a share.
// Thread:  the Client's.
// Holds:   the session lives for at least its timeout after the last proof, unless this machine was
//          paused or its clock is wrong. Fencing numbers protect against these two.
//
// A reply to a ping proves nothing: a server that has lost its leader still answers pings, while
// the leader lets the session expire. A `sync` goes through the leader. Every half tick, which is
// at most a quarter of a session timeout, each server tells the leader which sessions it has heard
// from. So the reply to a `sync` proves that the leader knows about requests that we sent a quarter
// of the timeout before the `sync`. The network may have held such a request back, so its reply must
// also have come well before that of the `sync`. A server asks the leader before it resumes a
// session, so a new connection is a proof at once.
//
// When the server stops answering, the last proof is at most a third of the timeout old. We leave
// the server after another fifth, which leaves time to reach the next one before 70 percent have
// passed.

#include "coord/client/client.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>

namespace coord {

// Works out from the answered requests when the session was last proven to be alive. Pure.
class SignsOfLife {
public:
    using Time = std::chrono::steady_clock::time_point;

    struct Request {
        Time sent;
        Time answered = sent;
    };

    // heard(): any request was answered; confirmed(): a `sync` was. The times must not decrease
    // between calls.
    void heard(Request request, std::chrono::milliseconds session_timeout);
    void confirmed(Request request, std::chrono::milliseconds session_timeout);
    // The session was opened or resumed after `time`.
    void opened(Time time) { proof_ = std::max(time, proof_.value_or(time)); }
    [[nodiscard]] std::optional<Time> last_proof() const { return proof_; }

private:
    std::deque<Request> requests_;
    std::optional<Time> proof_;
};

class Lease {
public:
    // The client must outlive this object. If it connected long ago, the first proof takes up to a
    // third of the session timeout.
    explicit Lease(Client& client);
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    // Call this when you start to wait for the lock: begin() then needs only one round trip.
    void prepare();
    // Completes when `path`, which this session has created, is certain to exist for at least
    // another 40 % of the session timeout. Returns false if the znode is gone.
    Task<bool> begin(std::string path);
    // Call this after begin(), from one coroutine at a time. Completes when `percent` of the
    // session timeout have passed since the last proof, when the znode is gone, or on end() or the
    // next begin().
    Task<void> runs_out(int percent);
    // When runs_out() would complete without another proof; long ago if the znode is gone.
    [[nodiscard]] std::chrono::steady_clock::time_point runs_out_at(int percent) const;
    void end();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace coord
