#pragma once
// Something that a part of an agent knows to be wrong, for as long as it lasts.
//
// Fed by:  problems() of each part: see main/parts.hpp.
// Read by: HostWatch, which publishes it with the node; Picture, on every agent.
// Thread:  any; a value.
// Holds:   a text has no figures that change all the time, because each change is a write.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent {

enum class Severity : std::uint8_t {
    problem,  // `roster status` fails, and an alert follows
    soon,     // it will be a problem
    notice,   // it harms no client
};

struct Problem {
    std::string name = {};  // of its kind, the same in all releases: "sink_failing"
    std::string text = {};
    Severity severity = Severity::problem;
    std::string about = {};      // tells those of one kind apart: a sink, a file, a unit
    std::string service = {};    // that it harms; empty: none, or several
    std::string next = {};       // the command that shows more, on any host
    std::string next_here = {};  // a better one for its own host
    std::int64_t since_ms = 0;   // set by HostWatch

    bool operator==(const Problem&) const = default;
};
using Problems = std::vector<Problem>;

inline constexpr std::size_t problems_max = 32;        // of a node
inline constexpr std::size_t problem_bytes_max = 400;  // each of its texts

inline void add_problems(Problems& problems, const Problems& more) {
    problems.insert(problems.end(), more.begin(), more.end());
}

}  // namespace agent
