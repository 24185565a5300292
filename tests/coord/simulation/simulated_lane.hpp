#pragma once
// A fan-out thread of a simulated server: the real FanOut, which is late by chance.
//
// Fed by:  SimulatedServer, with the orders of each turn.
// Holds:   orders are executed in order. Rounds advance by one follower at a time, with orders in
//          between. A link takes nothing while its client does not read.

#include "coord/server/fan_out.hpp"
#include "tests/coord/simulation/client_network.hpp"

#include <functional>
#include <memory>

namespace coord {

class SimulatedLane {
public:
    using Written = std::function<void(FollowerId follower, std::size_t receipt)>;

    SimulatedLane(SimulatedMachine& machine, FanOut::Limits limits, const Written& written);
    ~SimulatedLane();
    SimulatedLane(const SimulatedLane&) = delete;
    SimulatedLane& operator=(const SimulatedLane&) = delete;

    static std::shared_ptr<Outlet> outlet(ClientNetwork& network, const ClientLinkPtr& link);
    void pass(fan_out::Orders orders);

private:
    void continue_round();

    SimulatedMachine& machine_;
    FanOutCounters counters_;
    FanOut fan_out_;
    SimulatedTime busy_until_{};
    bool is_in_round_ = false;
};

}  // namespace coord
