#pragma once
// Ends leases, drains and permits when their time has run out. It is a duty of the master.
//
// Fed by:  the parts that follow such znodes; /roster/deadlines/elapsed, which has the ClusterTime.
// Thread:  agent.
// Holds:   the master advances the ClusterTime by its time since boot. It stores that time every ten
//          seconds while anything has a deadline, and its successor continues from there. So no
//          duration shortens, and time without a master counts only up to the next missed write.
// Fails:   never. A review that has failed is repeated after a second, and holds up no other.

#include "agent/base/host/boot_time.hpp"
#include "agent/base/model/deadline.hpp"
#include "coord/base/deadlines.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace agent::deadlines {

// Returns whether a record is over. If it is not, both values may change, and must be written
// back. A record whose `until_ms` is 0 has no end.
using Judge = std::function<bool(std::int64_t& until_ms, Deadline& deadline)>;
// Reads the znode, judges each of its records, and writes the result if the znode still has the
// same version. Returns false if that has failed.
using Review = std::function<coord::Task<bool>(std::string path, Judge is_over)>;

class DeadlineKeeper {
public:
    static constexpr bool has_no_problems = true;
    static constexpr std::chrono::seconds stored_every{10};

    // `clock_ms`: the core's time of day; 0 while that is not known.
    DeadlineKeeper(coord::Client& client,
                   std::function<host::BootTime()> boot_time,
                   std::function<std::int64_t()> clock_ms);

    // Only an agent that may become the master needs these two.
    void start();
    void stop();
    void begin();
    void end();

    // Call it after each change of a znode that has a deadline. Returns whether the path is new.
    bool watch(const std::string& path, Review review);
    // Returns whether the path was watched.
    bool forget(const std::string& path);

private:
    struct Reading {
        ClusterTime time;
        host::BootTime taken_at;

        [[nodiscard]] ClusterTime at(host::BootTime now) const { return time + (now - taken_at); }
    };

    void take_stored(const coord::CachedZnode& znode);
    void review_by(const std::string& path, host::BootTime latest);
    std::optional<std::string> take_next(host::BootTime now);
    coord::Task<void> keep_time(coord::Loop::Run run);
    coord::Task<void> review(std::string path, coord::Loop::Run run);
    coord::Task<void> step(coord::Loop::Run run);

    coord::Client& client_;
    const std::function<host::BootTime()> boot_time_;
    const std::function<std::int64_t()> clock_ms_;
    std::map<std::string, Review> reviews_;  // by path; the parts that watch have the limits
    coord::Deadlines<host::BootTime> due_;   // by path: its next review
    // A new master, and a step of the core's time, review all paths, while none is due. This is the last
    // path of that sweep; nothing: there is no sweep.
    std::optional<std::string> swept_to_;
    Reading stored_ = {};         // by any master, as this agent has seen it
    std::optional<Reading> own_;  // the last one that this master has stored
    std::int64_t boot_ms_ = 0;    // when this host booted, by the core's time as of the last sweep
    coord::TreeCache cache_;
    coord::Loop loop_{client_.io(), "deadlines", {}, [this](const auto& run) { return step(run); }};
};

}  // namespace agent::deadlines
