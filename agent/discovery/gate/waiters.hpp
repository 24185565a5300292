#pragma once
// Remembers who waits at this host's gate, and for what, so that `roster status` can show it.
//
// Fed by:  Gate, with each verdict.
// Read by: Gate::problems().
// Thread:  any; pure code.
// Holds:   who stops asking is forgotten. Each change of a notice is a write, so a short wait has
//          none, and a reason is named only once it has lasted. A restart that has failed is a
//          problem for as long as its holder says so.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/gate/rule.hpp"

#include <chrono>
#include <map>
#include <string>
#include <string_view>

namespace agent::gate {

inline constexpr std::string_view waits_at_gate = "waits_at_gate";  // Problem::name

class Waiters {
public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr std::chrono::seconds shown_after{2};
    static constexpr std::chrono::seconds named_after{5};
    static constexpr std::chrono::seconds forgotten_after{3};
    // A busy holder must not end the problem.
    static constexpr std::chrono::seconds failure_forgotten_after{15};
    static constexpr std::size_t waiters_max = 8;

    void note(const Permit& wanted, const Verdict& verdict, Time now);
    void note_failure(const Permit& wanted, const std::string& why, Time now);
    void forget(const std::string& holder) { waiters_.erase(holder); }
    [[nodiscard]] Problems problems(Time now) const;

private:
    struct Waiter {
        Time first;
        Time last = {};
        std::string work = {};
        std::string why = {};
        Time why_since = {};
        std::string failed_service = {};  // of a restart that has given up

        [[nodiscard]] bool has_left(Time now) const {
            return now - last >
                   (failed_service.empty() ? forgotten_after : failure_forgotten_after);
        }
    };
    std::map<std::string, Waiter> waiters_;  // by holder
};

}  // namespace agent::gate
