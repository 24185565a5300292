#pragma once
// Executes an operator's orders to change the members. Any server accepts them, and forwards them
// to the leader.
//
// Fed by:  Server, with operators' orders and messages from other servers.
// Thread:  coord. No socket, no clock.
// Holds:   every order is answered exactly once. An order is refused if no majority of voters would
//          be reachable after it, because it could not be undone.
// Fails:   the answer tells the operator what to do. After a timeout, the order may still be
//          executed, and the answer says so.

#include "coord/base/membership.hpp"
#include "coord/base/result.hpp"
#include "coord/raft/replica.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

class MemberOrders {
public:
    using Time = std::chrono::steady_clock::time_point;
    using Done = std::function<void(MembershipAnswer)>;

    struct Surroundings {
        std::function<Standing()> standing;
        std::function<std::uint64_t()> cluster;
        std::function<Index()> last;
        std::function<std::vector<MemberStatus>()> members;
        std::function<std::vector<Member>()> waiting;  // servers waiting to be added
        std::function<std::string()> waits_for;  // what this server needs to become a member, or ""
        std::function<void(const MemberChange&, std::function<void(Result<void>)>)> change;
        std::function<bool(MemberId, std::string message)> send;
        std::function<bool()> finish_upgrade;  // see FormatUpgrade::finish
        std::function<MembershipAnswer(const MembershipOrder&)> replace = {};  // see MemberUpkeep
    };
    static constexpr std::chrono::seconds timeout{10};
    static constexpr std::size_t waiting_orders_max = 64;
    // A server that lacks fewer entries than this has caught up.
    static constexpr std::uint64_t lag_max = 256;

    explicit MemberOrders(Surroundings surroundings);

    void ask(MembershipOrder order, Time now, Done done);
    // Returns false if the message is of another type.
    bool read(MemberId from, std::string_view message);
    void disconnected(MemberId peer);
    void tick(Time now);

private:
    struct Forwarded {
        MemberId to{};
        Time deadline;
        MembershipOrder::Kind kind{};
        Done done;
    };

    void lead(const MembershipOrder& order, const Done& done);
    [[nodiscard]] MembershipAnswer listing() const;
    [[nodiscard]] MembershipAnswer confirm(MemberId id) const;
    [[nodiscard]] MembershipAnswer check(const MembershipOrder& order, MemberChange& change) const;
    [[nodiscard]] MembershipAnswer check_new(const MembershipOrder& order,
                                             MemberChange& change) const;
    [[nodiscard]] MembershipAnswer check_move(const MembershipOrder& order,
                                              MemberChange& change) const;
    [[nodiscard]] MembershipAnswer explain(const Error& error) const;
    void forward(MembershipOrder order, MemberId leader, Time now, Done done);
    void time_out(Forwarded forwarded);
    [[nodiscard]] MemberId waiting_at(const std::string& address) const;
    void add_waiting(MembershipAnswer& answer) const;

    const Surroundings around_;
    MemberId changing_{};  // whose change this leader has begun and not finished
    std::uint64_t sequence_ = 0;
    std::map<std::uint64_t, Forwarded> forwarded_;
};

}  // namespace coord
