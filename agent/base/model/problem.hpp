#pragma once
// Something that a part of an agent knows to be wrong, for as long as it lasts.
//
// Fed by:  problems() of each part: see main/parts.hpp.
// Read by: HostWatch, which publishes it with the node; Picture, on every agent.
// Thread:  any; a value.
// Holds:   a text has no figures that change all the time, because each change is a write.

#include "coord/base/fault.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent {

using coord::Severity;

struct Problem {
    std::string name = {};  // of its kind, the same in all releases: "sink_failing"
    std::string text = {};
    Severity severity = Severity::problem;
    std::string about = {};      // tells those of one kind apart: a sink, a file, a unit
    std::string service = {};    // that it harms; empty: none, or several
    std::string next = {};       // the command that shows more, on any host
    std::string next_here = {};  // a better one for its own host
    std::int64_t since_ms = 0;   // set by HostWatch

    // Whether it is the same problem, though its text may have changed.
    [[nodiscard]] bool is_same(const Problem& other) const {
        return name == other.name && about == other.about && severity == other.severity;
    }
    bool operator==(const Problem&) const = default;
};
using Problems = std::vector<Problem>;

inline constexpr std::size_t problems_max = 32;        // of a node
inline constexpr std::size_t problem_bytes_max = 400;  // each of its texts

// Release 0.3.0 counts these names as problems, and all others as `soon`.
inline constexpr const char* disk_is_full = "disk_full";
inline constexpr const char* clock_is_wrong = "clock_wrong";
inline constexpr const char* sink_fails = "sink_failing";
inline constexpr const char* configuration_is_refused = "configuration_refused";
inline constexpr const char* repair_has_failed = "repair_failed";

// `about` is the id of the instance. It is empty if a check of the node flaps.
inline constexpr const char* is_flapping = "flapping";
inline constexpr const char* name_is_taken = "node_name_taken";
inline constexpr const char* host_is_revoked = "host_revoked";
inline constexpr const char* registration_is_refused = "registration_refused";
// `about` is the node of the instance.
inline constexpr const char* is_not_reached = "instance_unreachable";

inline void add_problems(Problems& problems, const Problems& more) {
    problems.insert(problems.end(), more.begin(), more.end());
}

}  // namespace agent
