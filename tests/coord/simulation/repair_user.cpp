#include "tests/coord/simulation/repair_user.hpp"

#include <boost/asio/steady_timer.hpp>

#include <set>

namespace coord {

using std::chrono_literals::operator""ms;

RepairUser::RepairUser(SimulatedWorld& world,
                       SimulatedCluster& cluster,
                       ClientNetwork& network,
                       RepairRecord& record,
                       const std::string& node)
    : ClientMachine(world, cluster, network),
      record_(record),
      client_(io(), client_options()),
      permits_(client_, node) {}

void RepairUser::start() {
    client_.on_state([this](SessionState state) {
        if (state == SessionState::connected) permits_.refresh();
    });
    client_.start();
    spawn(io(), "live", live());
    ClientMachine::start();
}

Task<void> RepairUser::live() {
    boost::asio::steady_timer pause(io());
    while (!is_finishing_) {
        pause.expires_after(world().dice.time(1ms, 300ms));
        co_await pause.async_wait(use_tuple);
        const agent::repair::PermitRequest request{
            "service" + std::to_string(world().dice.below(3)), RepairRecord::hosts_max};
        const auto obstacle = co_await permits_.take(request);
        if (obstacle && !obstacle->empty()) ++world().tally["repair waits"];
        if (!obstacle || !obstacle->empty()) continue;
        begin_repair(request.service);
        pause.expires_after(world().dice.time(1ms, 600ms));
        co_await pause.async_wait(use_tuple);
        record_.permits.erase(this);
        permits_.release(request.service);
    }
    co_await client_.close(std::chrono::seconds(60));
}

void RepairUser::begin_repair(const std::string& service) {
    ++times_owned_;
    ++world().tally["repair begun"];
    record_.permits[this] = {client_.session().id, service};
    std::set<std::string> services;
    for (const auto& [machine, permit] : record_.permits)
        if (record_.model.sessions().contains(permit.session))
            insist(services.insert(permit.service).second, "two repair the same service");
    insist(services.size() <= RepairRecord::hosts_max, "more hosts repair than the budget allows");
}

}  // namespace coord
