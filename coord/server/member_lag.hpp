#pragma once
// Tells a stand-by that it lags behind the other servers, so that it sends its clients away. They
// cannot find that out themselves: their pings are answered, and all news reaches them late.
// find_lack() tells any server whether the cluster can count on it, and others_have_room() tells a
// server with a full disk whether its agents are better off elsewhere.
//
// Fed by:  Server, at every tick; the leader's list of the servers.
// Read by: Server.
// Thread:  coord. No socket, no clock.
// Holds:   a stand-by is late if it needs `patience` to apply what a majority of the voters and half
//          of the other stand-bys have. So a load that slows all stand-bys does not drive their
//          clients to the voters. A voter is never late, nor is a server without a leader.

#include "coord/base/fault.hpp"
#include "coord/server/member_orders.hpp"
#include "coord/server/member_plans.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

namespace coord {

// Returns why the server `self` could not stand in for another one now, or nothing. `list` is the
// leader's answer to this server, and `members` are as this server sees them.
std::string_view find_lack(MemberId self,
                           const MembershipAnswer& list,
                           const std::vector<MemberStatus>& members,
                           const MemberPlans& plans);

// Returns whether the leader and a majority of the voters have room on their disks. Returns false if
// `list` is not the leader's answer to the server `self`.
bool others_have_room(MemberId self, const MembershipAnswer& list);

class MemberLag {
public:
    using Time = MemberOrders::Time;

    struct Surroundings {
        std::function<MemberId()> self;
        std::function<Standing()> standing;
        std::function<std::vector<MemberStatus>()> members;
        std::function<Index()> applied;
        std::function<void(MemberOrders::Done)> list;  // asks the leader
    };
    static constexpr std::chrono::seconds patience{5};

    explicit MemberLag(Surroundings surroundings);

    void tick(Time now);
    [[nodiscard]] bool is_late() const { return is_late_; }

private:
    // One measurement of the time from a question to the leader until its answer is applied.
    struct Trial {
        Time begun;
        std::optional<std::uint64_t> goal = {};  // an index; nullopt: the leader has not answered
        bool is_overdue = false;
    };

    [[nodiscard]] bool is_led_standby() const;
    void ask();

    const Surroundings around_;
    std::optional<Trial> trial_;
    bool is_asking_ = false;
    bool is_late_ = false;
    Fault fault_{"coord.members", "standby_late", Severity::notice};
};

}  // namespace coord
