#pragma once
// The interface of all kinds of sinks: each updates one target with a set of instances.
//
// Fed by:  Follower, with the desired set.
// Read by: Follower.
// Thread:  agent. Files are read and written on the threads of `disk`.
// Fails:   an Outcome with the reason. The target keeps its last good state, and Follower
//          retries.

#include "agent/base/model/service.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <type_traits>
#include <utility>

namespace agent::sinks {

struct Outcome {
    coord::Fallible result = {};  // success: the target has the set
    bool overwrote = false;       // another program had changed it
    // The number of sessions of removed and draining instances, by their names in the target.
    std::map<std::string, std::size_t> leaving = {};
    std::set<std::string> busy = {};  // by instance_name(): drained, and still with sessions
    // Processes of the target still serve the set before this one.
    bool is_old_served = false;
    bool is_unfinished = false;  // the next attempt should come soon
    bool is_behind = false;      // the target lacks the set, but nothing has failed
    // The program that serves the set is known to use it. If not, `note` may say why, or what to do.
    bool is_confirmed = false;
    std::string note = {};
    bool is_stopped = false;  // that program does not run; `note` or `result` says so
};

class Sink {
public:
    Sink() = default;
    virtual ~Sink() = default;
    Sink(const Sink&) = delete;
    Sink& operator=(const Sink&) = delete;

    // Returns what apply() would write, and changes nothing.
    virtual coord::Task<Parsed<std::string>> render(DesiredSet set) = 0;
    // Does nothing if the target already has the set. Never called before the last call has ended.
    virtual coord::Task<Outcome> apply(DesiredSet set) = 0;
};

using coord::on_disk;

}  // namespace agent::sinks
