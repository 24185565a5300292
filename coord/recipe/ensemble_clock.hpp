#pragma once
// The time of day by the ensemble's clock, for all times of day that other hosts read, such as
// the end of a token. This host's clock may be wrong.
//
// Fed by:  the ensemble, which stamps a write to the znode: at each new connection, then every ten
//          minutes. After a step of this host's clock, at once and then with growing pauses, because
//          the ensemble's clock may take the same step.
// Read by: agent.
// Thread:  the Client's; the time itself is for any thread.
// Holds:   between two writes the time goes on evenly, even if somebody sets this host's clock.
// Errors:  none. If the ensemble refuses the write, this host's clock counts.

#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace coord {

class EnsembleClock {
public:
    static constexpr bool has_no_problems = true;

    // `own_ms`: this host's clock, in milliseconds since 1970 like all times here.
    // `since_boot`: a clock that goes on while the host sleeps, and that nobody can set.
    // `told`: gets ahead(), whenever that changes by two seconds or more.
    EnsembleClock(Client& client,
                  std::string path,
                  std::function<std::int64_t()> own_ms,
                  std::function<std::chrono::nanoseconds()> since_boot,
                  std::function<void(std::chrono::milliseconds ahead)> told = {});
    ~EnsembleClock();
    EnsembleClock(const EnsembleClock&) = delete;
    EnsembleClock& operator=(const EnsembleClock&) = delete;

    // Writes the znode now and every ten minutes. Call it at each new connection.
    void look();
    void on_session_state(SessionState state) {
        if (state == SessionState::connected) look();
    }
    void stop();

    // Before the first answer of the ensemble, this is the time of this host's clock.
    [[nodiscard]] std::int64_t now_ms() const;
    // Whether now_ms() is good enough to end something.
    [[nodiscard]] bool is_known() const;
    // How far this host's clock is ahead of the ensemble's; negative: behind. Zero below two seconds.
    // A new difference counts only when five writes have confirmed it, which takes 15 seconds.
    [[nodiscard]] std::chrono::milliseconds ahead() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace coord
