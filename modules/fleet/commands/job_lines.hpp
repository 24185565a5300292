#pragma once
// Turns the successive states of a job into lines for a terminal or a log.
//
// Fed by:  follow_job().
// Thread:  any; it has no clock.
// Holds:   each line of a host's output is printed once, whole, and with the host's name. Output
//          that was replaced before it was read is counted. No text controls the terminal.

#include "modules/fleet/commands/job_reply.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace agent::cli::fleet {

class JobLines {
public:
    explicit JobLines(const Console& console) : console_(console) {}

    // Returns what is new in these tasks.
    std::string take(const ShownJob& job);

private:
    struct Printed {
        std::string step;
        std::string state;  // with its reason or progress
        std::int64_t output_bytes = 0;
        bool has_warned = false;
    };

    static std::string take_output(const ShownTask& task, Printed& printed);

    const Console& console_;
    std::map<std::string, Printed> printed_;  // by host
};

}  // namespace agent::cli::fleet
