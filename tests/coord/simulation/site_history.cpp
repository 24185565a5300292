#include "tests/coord/simulation/site_history.hpp"

#include <algorithm>

namespace coord {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

SiteHistory::SiteHistory(SimulatedWorld& world)
    : world_(world),
      time_(world),
      network_(world),
      cluster_(world,
               raft_,
               draw_replica_options(world.dice),
               [this](SimulatedCluster::Seat& seat) {
                   return std::make_unique<SimulatedServer>(records_, network_, seat, options_);
               }),
      faults_(cluster_) {
    options_.tick = 200ms;
    options_.reap_interval = 3600s;
    options_.session_timeout_min = 100ms;
    model_.applied = [](Zxid, const TreeModel::Applied&) {};
}

void SiteHistory::run() {
    cluster_.found(world_.dice.one_of<std::size_t>({1, 3}));
    for (const auto* node : {"east1", "east2", "west1", "west2"}) {
        const bool is_east = servers_.size() < 2;
        const SiteServer::Names names{is_east ? "east" : "west", is_east ? "west" : "east", node};
        servers_.push_back(std::make_unique<SiteServer>(world_, cluster_, network_, names));
        servers_.back()->start();
    }
    keep_linked();
    run_for(world_.dice.time(0s, 3s));
    faults_.leave_out("clock jumped");
    faults_.begin();
    disturb();
    run_for(world_.dice.time(1s, 4s));
    faults_.stop();
    run_for(world_.dice.time(1s, 10s));
    is_calm_ = true;
    for (const auto& server : servers_) server->stop_changing();
    run_to([this] { return are_equal(); }, "remote instances do not become equal to exports");

    cut_until_ = SimulatedTime::max();
    for (const auto& server : servers_) server->finish();
    run_to([this] { return std::ranges::all_of(servers_, &SiteServer::is_over); },
           "a session does not end");
    cluster_.buried = nullptr;
    for (const auto& seat : cluster_.seats()) cluster_.kill(*seat);
}

// As the master of the site that has joined does.
void SiteHistory::keep_linked() {
    if (world_.clock.now() >= cut_until_ && (!link_[1] || link_[1]->is_closed)) link();
    world_.clock.after(1s, [this] { keep_linked(); });
}

void SiteHistory::link() {
    for (std::size_t side = 0; side < 2; ++side)
        link_.at(side) = servers_.at(2 * side + world_.dice.below(2))->open_link();
    link_[0]->other = link_[1];
    link_[1]->other = link_[0];
}

void SiteHistory::disturb() {
    world_.clock.after(world_.dice.time(1ms, 3s), [this] {
        if (is_calm_) return;
        auto& server = *servers_.at(world_.dice.below(servers_.size()));
        auto& end = *link_.at(world_.dice.below(2));
        switch (world_.dice.below(6)) {
            case 0: ++world_.tally["machine drops"], server.drop(); break;
            case 1:
                ++world_.tally["machine stalls"], server.stall(world_.dice.time(10ms, 4s));
                break;
            case 2: ++world_.tally["links compete"], link(); break;
            case 3: ++world_.tally["link deaf"], end.is_cut = true; break;
            case 4: ++world_.tally["link closed"], end.close(); break;
            default:
                ++world_.tally["sites cut"];
                link_[0]->is_cut = link_[1]->is_cut = true;
                cut_until_ = world_.clock.now() + world_.dice.time(1s, 8s);
        }
        disturb();
    });
}

void SiteHistory::run_for(SimulatedTime time) {
    const auto end = world_.clock.now() + time;
    while (world_.clock.now() < end && world_.clock.run_next()) {
    }
}

template <class Condition>
void SiteHistory::run_to(Condition condition, const char* what) {
    const auto end = world_.clock.now() + 60s;
    while (!condition()) {
        demand(world_.clock.now() < end, what);
        run_for(100ms);
    }
}

bool SiteHistory::are_equal() const {
    for (std::size_t i = 0; i < servers_.size(); ++i) {
        const auto& server = *servers_[i];
        const auto& other = *servers_[(i + 2) % servers_.size()];
        if (!server.is_quiet() || !server.is_linked() || server.remote() != other.exported() ||
            server.exported() != servers_[i ^ 1U]->exported())
            return false;
    }
    return true;
}

}  // namespace coord
