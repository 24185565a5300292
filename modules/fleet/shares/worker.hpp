#pragma once
// Runs a program for each part that this session holds of a share, until all parts are done.
//
// Fed by:  `roster share`, which starts and stops the programs; the core's watches.
// Thread:  the Client's.
// Holds:   a program ends before another worker can get its part. Without proof that the session
//          lives, all are told to stop after 70 % of its timeout, and killed after 90 %. Afterwards
//          the worker goes on, or joins again. A part is done only if it was ours until the core knew.
// Fails:   run() returns the errors of Membership::join() that are not temporary.

#include "coord/recipe/changes.hpp"
#include "coord/recipe/lease.hpp"
#include "modules/fleet/shares/membership.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>

namespace agent::shares {

// None of these calls the Worker back at once. Each started part is reported to ended() in the end.
struct ProgramControl {
    std::function<void(Part part, coord::Zxid fence)> start;
    std::function<void(Part part)> stop;
    std::function<void()> kill_all;
    // No program may run after this time, even if this process is paused. Called regularly.
    std::function<void(std::chrono::steady_clock::time_point)> allow_until;
    std::function<void()> lost = [] {};  // the parts are in doubt, and will be stopped
};

class Worker {
public:
    // It must live until the client's io_context has stopped.
    Worker(coord::Client& client, const JoinRequest& join_request, ProgramControl programs);

    // Completes when all parts are done, or after stop(). No program runs then.
    coord::Task<coord::Error> run();
    // Nothing runs for this part any more. `is_done`: its work is complete.
    void ended(Part part, bool is_done);
    // Stops the programs, and then leaves the share.
    void stop();

    // Whether a program may start now.
    [[nodiscard]] bool is_certain() const;
    [[nodiscard]] bool is_idle() const { return work_.running.empty(); }

private:
    coord::Task<coord::Error> join();
    coord::Task<void> serve();
    coord::Task<void> follow_plan();
    coord::Task<void> guard();
    coord::Task<void> pause(std::chrono::milliseconds time);
    void follow(const Assignment& assignment);
    void doubt();
    void stop_all();

    coord::Client& client_;
    const ProgramControl programs_;
    Membership membership_;
    coord::Changes changes_;
    coord::Lease lease_;
    boost::asio::steady_timer guard_timer_;
    Work work_;
    Parts stopping_;
    bool is_serving_ = false;
    bool is_guarding_ = false;
    bool is_in_doubt_ = false;
    bool is_over_ = false;  // all is done, or stop() was called
};

}  // namespace agent::shares
