#include "tests/coord/simulation/member_history.hpp"

#include "coord/server/member_upkeep.hpp"

#include <algorithm>
#include <utility>

namespace coord {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// A server with the parts that change the members, connected as in Server.
class MemberHistory::Keeper final : public SimulatedApplication {
public:
    Keeper(MemberHistory& history, SimulatedCluster::Seat& seat)
        : history_(history), seat_(seat), server_(history.records_, history.network_, seat, {}) {}

    Application callbacks() override { return server_.callbacks(); }
    void started(Replica& replica) override {
        server_.started(replica);
        tick();
    }
    void order(MembershipOrder order, MemberOrders::Done done) {
        orders_.ask(std::move(order), now(), std::move(done));
    }
    [[nodiscard]] bool has_open_plan() {
        const auto plans = server_.core().plans();
        return !plans || std::any_of(plans->begin(), plans->end(), [](const auto& entry) {
            return entry.second.goal != MemberPlan::Goal::demoted;
        });
    }

private:
    [[nodiscard]] MemberOrders::Time now() const {
        return MemberOrders::Time(seat_.machine.local_time());
    }
    void tick() {
        seat_.machine.post(100ms, [this] {
            upkeep_.tick(now());
            tick();
        });
    }
    [[nodiscard]] std::vector<Member> waiting() const {
        auto servers = history_.newcomers_;
        std::erase_if(servers, [this](const Member& server) {
            const auto& seat = history_.cluster_.at(server.id);
            return !seat.is_running() || !seat.replica->members().empty();
        });
        return servers;
    }
    void change(const MemberChange& change, std::function<void(Result<void>)> done) {
        history_.depose(seat_, change.id);
        seat_.replica->change_members(change, std::move(done));
    }

    MemberHistory& history_;
    SimulatedCluster::Seat& seat_;
    SimulatedServer server_;
    MemberOrders orders_{
        {[this] { return seat_.replica->standing(); },
         [] { return std::uint64_t{1}; },
         [this] { return seat_.replica->last(); },
         [this] { return seat_.replica->members(); },
         [this] { return waiting(); },
         [] { return std::string(); },
         [this](const auto& wanted, auto done) { change(wanted, std::move(done)); },
         [](MemberId, const std::string&) { return false; },
         [] { return false; }}};
    MemberUpkeep upkeep_{
        {[this] { return seat_.replica->standing(); },
         [this] { return seat_.replica->members(); },
         [this](MemberId id) { return seat_.replica->had_vote(id); },
         [this] { return waiting(); },
         [this] {
             return Member{seat_.id(), ""};
         },
         [this](auto wanted, auto done) { order(std::move(wanted), std::move(done)); },
         [this] { return server_.core().plans(); },
         [this](MemberPlans plans) { server_.core().write_plans(std::move(plans)); },
         history_.invites_ ? [this] { return waiting(); }
                           : std::function<std::vector<Member>()>()}};
};

MemberHistory::MemberHistory(SimulatedWorld& world)
    : world_(world),
      network_(world),
      cluster_(world,
               raft_,
               draw_replica_options(world.dice),
               [this](auto& seat) { return std::make_unique<Keeper>(*this, seat); }),
      faults_(cluster_),
      invites_(world.dice.once_in(2)) {
    model_.applied = [](Zxid, const TreeModel::Applied&) {};
    faults_.leave_out("change asked for");
    faults_.leave_out("disk lost");
}

void MemberHistory::run() {
    const auto size = world_.dice.one_of<std::size_t>({invites_ ? 1U : 5U, 3, 3});
    cluster_.found(size);
    for (const auto& seat : cluster_.seats()) intended_[seat->id()] = MemberRole::voter;
    settle();
    if (size > 1 && world_.dice.once_in(3)) demote();
    is_calm_ = false;
    const auto is_voter = [](const auto& entry) { return entry.second == MemberRole::voter; };
    const bool all_vote = std::all_of(intended_.begin(), intended_.end(), is_voter);
    if (invites_ && all_vote && (size == 1 || world_.dice.once_in(2)))
        invite(2);
    else
        lose_disk();
    if (world_.dice.once_in(2)) faults_.begin();
    run_for(world_.dice.time(4s, 12s));
    faults_.stop();
    is_calm_ = true;
    settle();
    cluster_.buried = nullptr;
    for (const auto& seat : cluster_.seats()) cluster_.kill(*seat);
}

// Takes the last server, which is the stand-by if there is one. Two voters cannot lose one.
void MemberHistory::lose_disk() {
    auto& lost = *cluster_.seats().back();
    const auto successor = cluster_.add().id();
    newcomers_.push_back({successor, "member" + std::to_string(number(lost.id()))});
    intended_[successor] = intended_.extract(lost.id()).mapped();
    faults_.end_for_good(lost);
    world_.count("lost disk replaced", number(lost.id()));
}

void MemberHistory::invite(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
        const auto id = cluster_.add().id();
        intended_[id] = MemberRole::voter;
        world_.clock.after(world_.dice.time(0s, 3s), [this, id] {
            newcomers_.push_back({id, "member" + std::to_string(number(id))});
            world_.count("server invited", number(id));
        });
    }
}

void MemberHistory::demote() {
    const auto id = cluster_.seats().back()->id();
    intended_[id] = MemberRole::standby;
    auto& leader = *cluster_.leader();
    leader.machine.post(0ms, [&leader, id] {
        dynamic_cast<Keeper&>(*leader.application)
            .order({MembershipOrder::Kind::demote, number(id), {}}, [](const auto&) {});
    });
    run_for(3s);
    world_.count("member demoted", number(id));
}

// Often ends the leader, or all servers, during a step or shortly after it.
void MemberHistory::depose(SimulatedCluster::Seat& leader, MemberId about) {
    if (is_calm_ || world_.dice.once_in(2)) return;
    world_.count("leader lost between steps", number(leader.id()), number(about));
    const bool all = world_.dice.once_in(3);
    world_.clock.after(world_.dice.time(0ms, world_.dice.once_in(2) ? 2ms : 100ms),
                       [this, &leader, all] {
                           for (const auto& seat : cluster_.seats())
                               if (all || seat.get() == &leader) cluster_.kill(*seat);
                       });
}

void MemberHistory::run_for(SimulatedTime time) {
    const auto end = world_.clock.now() + time;
    while (world_.clock.now() < end && world_.clock.run_next()) {
    }
}

// The members must stay as intended for a while.
void MemberHistory::settle() {
    const auto end = world_.clock.now() + 60s;
    for (int in_a_row = 0; in_a_row < 10; in_a_row = is_as_intended() ? in_a_row + 1 : 0) {
        demand(world_.clock.now() < end, "a change of the members is not finished");
        run_for(100ms);
    }
}

bool MemberHistory::is_as_intended() const {
    if (!cluster_.has_converged()) return false;
    auto& leader = *cluster_.leader();
    std::map<MemberId, MemberRole> roles;
    for (const auto& status : leader.replica->members())
        roles[status.member.id] = status.member.role;
    return roles == intended_ && !dynamic_cast<Keeper&>(*leader.application).has_open_plan();
}

}  // namespace coord
