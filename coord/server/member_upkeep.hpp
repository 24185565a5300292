#pragma once
// Changes the members without an operator: updates the address of a member that has moved, replaces
// a member that has lost its data, and adds invited servers. MemberSwaps replaces dead ones.
//
// Fed by:  Server, at every tick.
// Read by: MemberOrders, which executes the orders like an operator's.
// Thread:  coord. No socket, no clock.
// Holds:   the leader replaces a member only if it has been unreachable for `settled` while a new
//          server was waiting at the same address. If the old member was a voter, the new one
//          becomes a voter once it has caught up. Invited servers become voters in pairs, so that
//          the number of voters remains odd, until there are five, or `healing.voters`. There is
//          one order at a time.
//          A plan is committed before its first step, and each step follows from the plans and the
//          members. So any leader continues where the last one has stopped.
// Fails:   a refused order is logged and retried later.

#include "coord/server/member_orders.hpp"
#include "coord/server/member_plans.hpp"
#include "coord/server/member_swaps.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace coord {

class MemberUpkeep {
public:
    using Time = MemberOrders::Time;

    struct Surroundings {
        std::function<Standing()> standing;
        std::function<std::vector<MemberStatus>()> members;
        std::function<bool(MemberId)> had_vote;  // Such a stand-by was demoted by an operator.
        std::function<std::vector<Member>()> waiting;
        std::function<Member()> self;  // with its actual address; an empty address changes nothing
        std::function<void(MembershipOrder, MemberOrders::Done)> order;
        std::function<std::optional<MemberPlans>()> plans;  // nullopt while they are being written
        std::function<void(MemberPlans)> write_plans;
        // Waiting servers with an invitation. Empty function: there are no invitations.
        std::function<std::vector<Member>()> invited = {};
        Healing healing = {};
        std::function<void()> hand_over = {};  // the leadership
    };
    static constexpr std::chrono::seconds settled{3};
    static constexpr std::chrono::seconds retry{2};
    static constexpr std::chrono::milliseconds step_interval{200};
    static constexpr std::size_t voters_enough = 5;  // more would only make writes slower

    explicit MemberUpkeep(Surroundings surroundings);

    void tick(Time now);
    // Plans an operator's order to replace a server. Call it on the leader.
    [[nodiscard]] MembershipAnswer replace(const MembershipOrder& order) const;

private:
    struct Loss {
        Member lost;
        Member found;  // waiting at the same address
    };

    [[nodiscard]] std::size_t voters_wanted() const;
    [[nodiscard]] std::optional<MembershipOrder> report_move() const;
    [[nodiscard]] std::optional<Loss> settled_loss(Time now);
    [[nodiscard]] std::vector<Loss> losses() const;
    [[nodiscard]] std::vector<Member> newcomers() const;
    [[nodiscard]] bool is_over(MemberId id, const MemberPlan& plan) const;
    [[nodiscard]] MemberPlans revise(MemberPlans plans, const std::optional<Loss>& loss) const;
    void remove_lost(const Loss& loss, Time now);
    [[nodiscard]] std::optional<MembershipOrder> next_addition(const MemberPlans& plans) const;
    [[nodiscard]] std::optional<MembershipOrder> next_promotion(const MemberPlans& plans) const;
    void order(MembershipOrder order, std::function<void(const MembershipAnswer&)> done);
    void log_refusal(const std::string& why);

    const Surroundings around_;
    MemberSwaps swaps_;
    bool ordering_ = false;
    std::string last_refusal_;  // as last logged, to avoid repeating it
    Time retry_at_{};
    std::map<MemberId, Time> lost_since_;
};

}  // namespace coord
