#include "tests/coord/simulation/share_user.hpp"

namespace coord {

using std::chrono_literals::operator""ms;

ShareUser::ShareUser(SimulatedWorld& world,
                     SimulatedCluster& cluster,
                     ClientNetwork& network,
                     ShareRecord& record)
    : ClientMachine(world, cluster, network), record_(record), client_(io(), client_options()) {}

void ShareUser::start() {
    client_.start();
    spawn(io(), "live", live());
    ClientMachine::start();
}

Task<void> ShareUser::live() {
    const agent::shares::ProgramControl programs{
        .start = [this](Part part, Zxid fence) { start_program(part, fence); },
        .stop =
            [this](Part part) {
                const bool is_deaf = world().dice.once_in(4);
                end_program(part, world().dice.time(1ms, is_deaf ? 3000ms : 20ms), false);
                ++world().tally["part stopped"];
            },
        .kill_all =
            [this] {
                for (const auto& [part, timer] : programs_) {
                    end(record_.owners.at(part));
                    end_program(part, 0ms, false);
                    ++world().tally["part killed"];
                }
            },
        .allow_until = [](auto) {}};
    while (!is_finishing_) {
        const auto capacity = static_cast<std::uint32_t>(world().dice.between(1, 7));
        const agent::shares::JoinRequest join_request{"work", ShareRecord::parts, capacity};
        co_await workers_.emplace_back(client_, join_request, programs).run();
        boost::asio::steady_timer pause(io(), world().dice.time(10ms, 300ms));
        co_await pause.async_wait(use_tuple);
    }
    co_await client_.close(std::chrono::seconds(60));
}

void ShareUser::start_program(Part part, Zxid fence) {
    begin(record_.owners.at(part));
    insist(fence >= record_.fences.at(part), "the fencing number of a part went back");
    record_.fences.at(part) = fence;
    ++times_owned_;
    ++world().tally["part owned"];
    programs_.try_emplace(part, io());
    end_program(part, world().dice.time(1ms, 2500ms), true);
}

// Replaces the end that was planned before, unless that is due already.
void ShareUser::end_program(Part part, SimulatedTime after, bool is_done) {
    auto& timer = programs_.at(part);
    const bool is_new = timer.expiry() == boost::asio::steady_timer::time_point();
    if (timer.expires_after(after) == 0 && !is_new) return;
    timer.async_wait([this, part, is_done](const Error& replaced) {
        if (replaced) return;
        end(record_.owners.at(part));
        programs_.erase(part);
        workers_.back().ended(part, is_done);
    });
}

void ShareUser::finish() {
    is_finishing_ = true;
    workers_.back().stop();
}

}  // namespace coord
