#include "tests/coord/simulation/follower_history.hpp"

#include <algorithm>

namespace coord {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

FollowerHistory::FollowerHistory(SimulatedWorld& world)
    : world_(world),
      cluster_(
          world, raft_, draw_replica_options(world.dice), [this](SimulatedCluster::Seat& seat) {
              return std::make_unique<SimulatedServer>(records_, network_, seat, draw_options());
          }) {}

// For each start of a server, as if it were upgraded or set back.
ServerOptions FollowerHistory::draw_options() {
    ServerOptions options;
    options.tick = 100ms;
    options.session_timeout_min = 100ms;
    options.leaderless_max = 1500ms;
    options.fan_out_threads = world_.dice.once_in(5) ? 0 : world_.dice.between(1, 2);
    options.follower_bytes_max = world_.dice.one_of<std::size_t>({1024, 4096, 1U << 20U});
    return options;
}

void FollowerHistory::run() {
    cluster_.found(world_.dice.one_of<std::size_t>({1, 3, 3}));
    for (auto count = world_.dice.between(2, 5); count > 0; --count) {
        followers_.push_back(std::make_unique<TreeFollower>(world_, cluster_, network_, model_));
        followers_.back()->start();
    }
    const bool has_faults = !world_.dice.once_in(4);
    run_for(world_.dice.time(0ms, 1s));
    if (has_faults) faults_.begin();
    disturb_followers();
    run_for(world_.dice.time(1s, 3s));
    faults_.stop();
    if (world_.dice.once_in(3)) restart_one_by_one();
    is_calm_ = true;

    const auto all = [this](bool (TreeFollower::*is_so)() const) {
        return std::all_of(followers_.begin(), followers_.end(), std::mem_fn(is_so));
    };
    for (const auto& follower : followers_) follower->rest();
    run_to([&] { return cluster_.has_converged() && all(&TreeFollower::agrees); },
           "a follower misses the last state");
    for (const auto& follower : followers_) follower->finish();
    run_to([&] { return all(&TreeFollower::is_over); }, "a session does not end");
    cluster_.buried = nullptr;
    for (const auto& seat : cluster_.seats()) cluster_.kill(*seat);
}

void FollowerHistory::disturb_followers() {
    world_.clock.after(world_.dice.time(1ms, 600ms), [this] {
        if (is_calm_) return;
        auto& follower = *followers_.at(world_.dice.below(followers_.size()));
        switch (world_.dice.below(6)) {
            case 0: follower.drop(); break;
            case 1: follower.silence(); break;
            case 2: follower.stall(world_.dice.time(10ms, 3s)); break;
            default: follower.stop_reading(world_.dice.time(10ms, 600ms));
        }
        disturb_followers();
    });
}

void FollowerHistory::restart_one_by_one() {
    for (const auto& seat : cluster_.seats()) {
        if (!seat->is_running()) continue;
        world_.count("restarted in turn", number(seat->id()));
        cluster_.kill(*seat);
        run_for(world_.dice.time(1ms, 300ms));
        cluster_.start(*seat);
        run_for(world_.dice.time(100ms, 700ms));
    }
}

void FollowerHistory::run_for(SimulatedTime time) {
    const auto end = world_.clock.now() + time;
    while (world_.clock.now() < end && world_.clock.run_next()) {
    }
}

template <class Condition>
void FollowerHistory::run_to(Condition condition, const char* what) {
    const auto end = world_.clock.now() + 60s;
    while (!condition()) {
        demand(world_.clock.now() < end, what);
        run_for(10ms);
    }
}

}  // namespace coord
