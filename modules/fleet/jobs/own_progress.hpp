#pragma once
// Keeps the progress of this host's programs in the tree.
//
// Fed by:  PUT /v1/roster/progress/NAME.
// Thread:  agent.
// Holds:   a znode is written once a second at most, and at once with a result. Progress without a
//          result is lost when its process has ended, or its time to live is over. Results stay for
//          an hour. The progress of a job ends with the host's task.

#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/reconciler.hpp"
#include "modules/fleet/jobs/job.hpp"
#include "modules/fleet/jobs/progress.hpp"
#include "modules/fleet/shares/failing_parts.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace agent::jobs {

inline constexpr std::size_t own_progress_max = 11'000;
inline constexpr std::chrono::minutes progress_ttl{10};

// How the agent knows that the program still runs. Without either: `progress_ttl`.
struct Liveness {
    int process = 0;
    std::chrono::milliseconds ttl{0};
};

class OwnProgress {
public:
    OwnProgress(coord::Client& client, std::string node, std::function<bool(Number)> is_performing);
    OwnProgress(const OwnProgress&) = delete;
    OwnProgress& operator=(const OwnProgress&) = delete;

    // Returns false if there are too many.
    bool put(const std::string& name, Progress progress, Liveness liveness);
    // Explains why put() has failed.
    [[nodiscard]] std::string describe_limit() const;
    // Sets the result of progress that has none, or that `process` has reported. Returns false if
    // there is no such progress.
    bool end(const std::string& name, ProgressState result, int process = 0);

    [[nodiscard]] Problems problems() const;

    void on_session_state(coord::SessionState state);
    void stop();

private:
    using Clock = std::chrono::steady_clock;
    struct Entry {
        Progress progress;
        Liveness liveness;
        Clock::time_point reported;
        Number job = 0;
        bool is_due = false;  // it has changed since it was written
    };

    coord::Task<void> adopt();
    void tick();
    // Returns false if the entry must go.
    bool look_at(const std::string& path, Entry& entry);
    [[nodiscard]] bool has_room_for(const std::string& path) const;
    bool forget_oldest_result();  // Returns false if there is none.

    coord::Client& client_;
    std::string node_;
    std::function<bool(Number)> is_performing_;
    std::map<std::string, Entry> entries_;  // by path
    shares::FailingParts failing_parts_;
    bool has_adopted_ = false;
    coord::Reconciler writer_;
    coord::Loop ticking_{
        client_.io(), "progress", {}, [this] { tick(); }};  // while there are entries
};

}  // namespace agent::jobs
