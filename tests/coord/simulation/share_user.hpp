#pragma once
// A machine that works on a share again and again, like `roster share` in a loop. It uses the real
// Worker. Some of its programs end by themselves, and some ignore the signal to stop.
//
// Holds:   a part has one program at a time, and its fencing numbers increase.
// Fails:   throws Violation.

#include "modules/fleet/shares/worker.hpp"
#include "tests/coord/simulation/client_machine.hpp"

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <vector>

namespace coord {

// Shared by all machines.
struct ShareRecord {
    static constexpr std::uint32_t parts = 7;

    std::vector<Owners> owners = std::vector<Owners>(parts, Owners{"a part has two owners"});
    std::vector<Zxid> fences = std::vector<Zxid>(parts);
};

class ShareUser : public ClientMachine {
public:
    ShareUser(SimulatedWorld& world,
              SimulatedCluster& cluster,
              ClientNetwork& network,
              ShareRecord& record);

    void start();
    // Leaves the share, and ends its session.
    void finish();

    [[nodiscard]] std::uint64_t times_owned() const { return times_owned_; }
    [[nodiscard]] bool is_over() const override { return client_.state() == SessionState::closed; }

private:
    using Part = agent::shares::Part;

    Task<void> live();
    void start_program(Part part, Zxid fence);
    void end_program(Part part, SimulatedTime after, bool is_done);

    ShareRecord& record_;
    Client client_;
    std::list<agent::shares::Worker> workers_;  // the last one runs
    std::map<Part, boost::asio::steady_timer> programs_;
    std::uint64_t times_owned_ = 0;
    bool is_finishing_ = false;
};

}  // namespace coord
