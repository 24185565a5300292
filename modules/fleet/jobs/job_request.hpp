#pragma once
// A request for a new job, and the answer to it.
//
// Fed by:  http, once it has checked the caller's right.
// Read by: JobEngine::submit().
// Thread:  any; these are values.

#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::jobs {

// The flags that every job has.
struct Targets {
    std::vector<std::string> on = {};  // "service=web", "zone=a,b", "host1"; see selector.hpp
    std::string batch = {};            // "3", "10%"; empty: all at once
    bool stops_on_failure = false;
    bool is_dry_run = false;  // choose the hosts, and write nothing
    std::string reason = {};
    bool is_forced = false;              // the gate only warns
    std::chrono::milliseconds pause{0};  // after each host of a batch

    bool operator==(const Targets&) const = default;
};

// The keys in the body of a request.
constexpr auto fields_of(const Targets*) {
    return std::tuple{
        Field{&Targets::on, {.consul = "On", .znode = "On"}},
        Field{&Targets::batch, {.consul = "Batch", .znode = "Batch"}},
        Field{&Targets::stops_on_failure, {.consul = "StopOnFailure", .znode = "StopOnFailure"}},
        Field{&Targets::is_dry_run, {.consul = "DryRun", .znode = "DryRun"}},
        Field{&Targets::reason, {.consul = "Reason", .znode = "Reason"}},
        Field{&Targets::is_forced, {.consul = "Force", .znode = "Force"}},
        Field{&Targets::pause, {.consul = "Pause", .znode = "Pause"}, {.optional = true}},
    };
}

struct JobRequest {
    Job job;  // with kind, name, params, steps, decision and by
    Targets targets = {};
    // Choose only among the hosts that offer it; `on` may then be empty. Otherwise, the others are
    // part of the job, and refuse.
    bool only_offering = false;
    bool is_exclusive = false;         // refuse while a job of this kind and name runs
    std::vector<coord::Op> with = {};  // committed together with the job
    coord::Note note = {};             // likewise
};

enum class Refusal : std::uint8_t {
    none,
    off,          // this cluster cannot have jobs
    invalid,      // the request is wrong, or chooses no host
    missing,      // there is no such job
    conflict,     // another job is in the way, or an operation of `with` has failed
    unavailable,  // the core has not answered
};

struct JobAnswer {
    Refusal refusal{};
    std::string why = {};  // it was refused
    Number number = 0;     // 0 for a dry run
    Job job = {};          // with its hosts
};

}  // namespace agent::jobs
