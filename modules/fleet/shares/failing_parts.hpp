#pragma once
// Finds the parts of shares that fail again and again on this host.
//
// Fed by:  OwnProgress, with the result of each run of a part's program.
// Read by: JobEngine, for its problems.
// Thread:  agent. Pure: time is an argument.
// Holds:   a part counts from its third failure in a row, until it succeeds, its worker ends, or its
//          next failure is overdue. At most `known_max` are known.

#include "agent/base/model/problem.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>

namespace agent::shares {

class FailingParts {
public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr unsigned failures_min = 3;
    static constexpr std::size_t known_max = 10'000;

    // `name`: of any progress; those of parts count. `worker`: its process, or 0.
    void failed(const std::string& name, int worker, Time now);
    void ended(const std::string& name) { parts_.erase(name); }  // in any other way

    // Returns one problem for each share.
    [[nodiscard]] Problems problems(Time now, const std::function<bool(int)>& is_alive) const;

private:
    struct Streak {
        unsigned failures = 0;
        int worker = 0;
        Time last;
        Time overdue;
    };

    std::map<std::string, Streak> parts_;  // by the name of their progress
};

}  // namespace agent::shares
