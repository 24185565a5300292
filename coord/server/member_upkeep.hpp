#pragma once
// Changes the members without an operator: updates the address of a member that has moved, replaces
// a member that has lost its data, and adds invited servers.
//
// Fed by:  Server, at every tick.
// Read by: MemberOrders, which executes the orders like an operator's.
// Thread:  coord. No socket, no clock.
// Holds:   the leader replaces a member only if it has been unreachable for `settled` while a new
//          server was waiting at the same address. If the old member was a voter, the new one
//          becomes a voter once it has caught up. Invited servers become voters in pairs, so that
//          the number of voters remains odd, until there are five. There is one order at a time.
// Fails:   a refused order is logged and retried later. If the leader changes before the new
//          server is a voter, it remains a stand-by until an operator promotes it.

#include "coord/server/member_orders.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace coord {

class MemberUpkeep {
public:
    using Time = MemberOrders::Time;

    struct Surroundings {
        std::function<Standing()> standing;
        std::function<std::vector<MemberStatus>()> members;
        std::function<std::vector<Member>()> waiting;
        std::function<Member()> self;  // with its actual address; an empty address changes nothing
        std::function<void(MembershipOrder, MemberOrders::Done)> order;
        // Waiting servers with an invitation. Empty function: there are no invitations.
        std::function<std::vector<Member>()> invited = {};
    };
    static constexpr std::chrono::seconds settled{3};
    static constexpr std::chrono::seconds retry{2};
    static constexpr std::chrono::minutes replacement_max{10};  // then an operator must promote it
    static constexpr std::chrono::milliseconds invited_interval{200};
    static constexpr std::size_t voters_enough = 5;  // more would only make writes slower

    explicit MemberUpkeep(Surroundings surroundings);

    void tick(Time now);

private:
    // A new server that replaces a removed member.
    struct Replacement {
        Member member;
        bool votes = false;
        Time until;
    };
    struct Loss {
        Member lost;
        Member found;  // waiting at the same address
    };

    [[nodiscard]] std::optional<MembershipOrder> report_move() const;
    [[nodiscard]] std::optional<Loss> settled_loss(Time now);
    [[nodiscard]] std::vector<Loss> losses() const;
    void replace(const Loss& loss, Time now);
    [[nodiscard]] std::optional<MembershipOrder> next_for_invited();
    void restore_role(Time now);
    void order(MembershipOrder order, std::function<void(const MembershipAnswer&)> done);
    void log_refusal(const std::string& why);

    const Surroundings around_;
    bool ordering_ = false;
    std::string last_refusal_;  // as last logged, to avoid repeating it
    Time retry_at_{};
    std::map<MemberId, Time> lost_since_;
    std::optional<Replacement> replacement_;
    std::set<MemberId> invited_;   // invited servers that were added here and have no vote yet
    std::set<MemberId> had_vote_;  // if they are stand-bys now, an operator has demoted them
};

}  // namespace coord
