#include "tests/coord/simulation/simulated_lane.hpp"

#include <algorithm>
#include <utility>

namespace coord {
namespace {

using std::chrono_literals::operator""us;

struct LinkOutlet final : Outlet {
    LinkOutlet(ClientNetwork& through, ClientLinkPtr to) : network(through), link(std::move(to)) {}

    std::size_t write(std::string_view bytes) override {
        auto& world = link->server.machine.world();
        if (!link->has_server || !link->server.machine.operate()) return bytes.size();
        if (world.clock.now() < link->unread_until) return 0;
        if (world.dice.once_in(10)) bytes = bytes.substr(0, world.dice.between(1, bytes.size()));
        network.answer(link, std::string(bytes));
        return bytes.size();
    }

    ClientNetwork& network;
    ClientLinkPtr link;
};

}  // namespace

SimulatedLane::SimulatedLane(SimulatedMachine& machine,
                             FanOut::Limits limits,
                             const Written& written)
    : machine_(machine),
      fan_out_(limits,
               counters_,
               {[this](FollowerId follower, Outlet& outlet) {
                    ++machine_.world().tally["follower blocked"];
                    machine_.post_at(dynamic_cast<LinkOutlet&>(outlet).link->unread_until,
                                     [this, follower] { fan_out_.writable(follower); });
                },
                [this, written](FollowerId follower, std::size_t receipt) {
                    machine_.post(20us, [=] { written(follower, receipt); });
                }}) {}

SimulatedLane::~SimulatedLane() {
    for (const auto& [name, counter] : {std::pair{"change fed", &counters_.changes},
                                        {"change merged", &counters_.merged},
                                        {"gap in a feed", &counters_.gaps}}) {
        if (counter->value() > 0) machine_.world().tally[name] += counter->value();
    }
}

std::shared_ptr<Outlet> SimulatedLane::outlet(ClientNetwork& network, const ClientLinkPtr& link) {
    return std::make_shared<LinkOutlet>(network, link);
}

void SimulatedLane::pass(fan_out::Orders orders) {
    auto& world = machine_.world();
    busy_until_ = std::max(busy_until_, world.clock.now() + world.dice.latency(500us));
    machine_.post_at(busy_until_, [this, orders = std::move(orders)] {
        fan_out_.take(orders);
        if (!std::exchange(is_in_round_, true)) continue_round();
    });
}

void SimulatedLane::continue_round() {
    if (!fan_out_.serve_next()) {
        is_in_round_ = fan_out_.has_changes();
        if (!is_in_round_) return;
        fan_out_.begin_round();
    }
    machine_.post(machine_.world().dice.latency(2000us), [this] { continue_round(); });
}

}  // namespace coord
