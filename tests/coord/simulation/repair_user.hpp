#pragma once
// A machine whose instances fail again and again. It takes a permit for each repair, with the real
// Gate.
//
// Holds:   among the sessions that live, no two repair the same service, and no more repair than
//          the share allows.
// Fails:   throws Violation.

#include "agent/discovery/gate/gate.hpp"
#include "tests/coord/simulation/client_machine.hpp"
#include "tests/coord/simulation/tree_model.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace coord {

// Shared by all machines.
struct RepairRecord {
    static constexpr std::size_t hosts_max = 2;

    struct Permit {
        SessionId session{};
        std::string service;
    };
    const TreeModel& model;
    std::map<const void*, Permit> permits = {};  // by machine
};

class RepairUser : public ClientMachine {
public:
    RepairUser(SimulatedWorld& world,
               SimulatedCluster& cluster,
               ClientNetwork& network,
               RepairRecord& record,
               const std::string& node);

    void start();
    void finish() { is_finishing_ = true; }

    [[nodiscard]] std::uint64_t times_owned() const { return times_owned_; }
    [[nodiscard]] bool is_over() const override { return client_.state() == SessionState::closed; }

private:
    Task<void> live();
    void begin_repair(const std::string& service);

    RepairRecord& record_;
    Client client_;
    agent::catalog::Catalog catalog_;  // never started: no instance serves
    agent::gate::Gate gate_;
    std::uint64_t times_owned_ = 0;
    bool is_finishing_ = false;
};

}  // namespace coord
