#pragma once
// Injects faults into a simulated cluster. The seed decides which, and when.
//
// Holds:   every process that ends is started again, unless its disk is lost. Then it is removed
//          from the cluster and replaced, one at a time. After stop(), there are no faults: disks
//          have free space, the network works, and all members run.

#include "tests/support/simulated_cluster.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace coord {

class SimulatedFaults {
public:
    explicit SimulatedFaults(SimulatedCluster& cluster);

    void leave_out(std::string_view kind);  // before begin()
    void begin();
    void stop();
    // Kills a process whose disk is lost. Replacing it is up to the caller.
    void end_for_good(SimulatedCluster::Seat& seat) {
        lost_.insert(seat.id());
        cluster_.kill(seat);
    }

    // All kinds of faults. A run of many seeds must have had each of them.
    static const std::vector<std::string_view>& kinds();

private:
    using Seat = SimulatedCluster::Seat;
    struct Kind {
        std::string_view name;
        void (SimulatedFaults::*strike)(Seat& victim);
    };
    static const std::vector<Kind>& all();

    void strike_next();
    [[nodiscard]] Seat& victim();
    [[nodiscard]] MemberId other_than(MemberId member);
    void recover(Seat& seat);
    void kill(Seat& victim) { cluster_.kill(victim); }
    void kill_within(Seat& victim);
    void shut_down(Seat& victim);
    void power_failure(Seat& victim);
    void cut_one_way(Seat& victim);
    void isolate(Seat& victim);
    void split(Seat& victim);
    void heal(Seat& victim);
    void sever_one(Seat& victim);
    void sever_all(Seat& victim);
    void stall(Seat& victim);
    void jump(Seat& victim);
    void slow_disk(Seat& victim);
    void fill_disk(Seat& victim);
    void nearly_fill_disk(Seat& victim);
    void slow_network(Seat& victim);
    void change_members(Seat& victim);
    void lose_disk(Seat& victim);
    void replace_lost();
    void ask_to_replace(Seat& leader, MemberId lost, MemberId replacement);
    void change(Seat& leader, const MemberChange& change);
    [[nodiscard]] bool is_dispensable(const Seat& seat) const;
    [[nodiscard]] MemberChange draw_change(const std::vector<MemberStatus>& members);

    SimulatedCluster& cluster_;
    SimulatedWorld& world_;
    std::vector<Kind> mix_;
    SimulatedTime pause_max_{};
    bool over_ = false;
    struct Replacement {
        MemberId lost;
        MemberId by;
    };
    std::optional<Replacement> replacing_;
    std::set<MemberId> lost_;               // their disks are lost for ever
    std::multiset<MemberId> under_change_;  // leaders with a requested change and no result yet
};

}  // namespace coord
