#include "tests/coord/simulation/repair_user.hpp"

#include "modules/fleet/repair/cluster_budget.hpp"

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
      catalog_(client_),
      gate_(client_,
            catalog_,
            {.node = node,
             .clock_ms = [] { return 0; },
             .boot_time = [] { return agent::host::BootTime(); },
             .is_down = [](const auto&) { return true; }}) {}

void RepairUser::start() {
    client_.on_state([this](SessionState state) { gate_.on_session_state(state); });
    client_.start();
    spawn(io(), "live", live());
    ClientMachine::start();
}

Task<void> RepairUser::live() {
    boost::asio::steady_timer pause(io());
    while (!is_finishing_) {
        pause.expires_after(world().dice.time(1ms, 300ms));
        co_await pause.async_wait(use_tuple);
        const agent::repair::WantedRepair wanted{"service" + std::to_string(world().dice.below(3)),
                                                 RepairRecord::hosts_max};
        agent::gate::Request request;
        request.permit = {.holder = "repair",
                          .work = agent::gate::Work::repair,
                          .instances = {{wanted.service, "1"}}};
        request.find_obstacle = [this, &wanted](const auto& all) {
            return agent::repair::find_obstacle(all, gate_.own().host, wanted);
        };
        const auto verdict = co_await gate_.take(request);
        if (verdict.answer == agent::gate::Answer::wait) ++world().tally["repair waits"];
        if (!verdict.may_go()) continue;
        begin_repair(wanted.service);
        pause.expires_after(world().dice.time(1ms, 600ms));
        co_await pause.async_wait(use_tuple);
        record_.permits.erase(this);
        gate_.release("repair");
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
