#pragma once
// How long a client waits for a server that has accepted its connection.
//
// Thread:  any. Pure: the caller has the clock.
// Holds:   each host of a round gets an equal part of the session timeout, so that a frozen server
//          does not cost the session. If that was too short for most of them, and none has answered
//          since, they are slow. Starting anew would add to their work, so the client waits longer.

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>

namespace coord {

class HandshakeTimeout {
public:
    // Call one of these after each attempt. A server that closes the connection has answered.
    void note_unreachable() { timeouts_ <<= 1U; }
    void note_timeout() { timeouts_ = timeouts_ << 1U | 1U; }
    void note_answer() { timeouts_ = 0; }

    // The time counts from the start of the attempt. A round has 1 to 31 attempts.
    [[nodiscard]] std::chrono::milliseconds get(std::chrono::milliseconds session_timeout,
                                                std::size_t attempts_per_round) const {
        const auto attempts = static_cast<int>(attempts_per_round);
        const auto share = session_timeout / attempts;
        const auto in_last_round = std::popcount(timeouts_ & ((1U << attempts_per_round) - 1));
        return 2 * in_last_round > attempts ? std::max(share, longest(session_timeout)) : share;
    }
    // A connected client bears silence for as long.
    static std::chrono::milliseconds longest(std::chrono::milliseconds session_timeout) {
        return session_timeout * 2 / 3;
    }

private:
    unsigned timeouts_ = 0;  // a bit for each attempt; the lowest is the latest
};

}  // namespace coord
