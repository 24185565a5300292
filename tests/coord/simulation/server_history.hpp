#pragma once
// One simulated history of whole servers and their clients: sessions, writes, watches, faults,
// recovery and final checks.
//
// Holds:   the properties of RaftRecord, SimulatedServer, SessionWitness and SessionContacts hold
//          after each step. After the faults, all members serve the same state within a limited
//          time, and it is that of the log. Each register is linearizable. Sessions and ephemerals
//          are those of the remaining clients, and no session expires while its client pings. A
//          lock has one owner at a time, and every program that wants it gets it again. The same
//          applies to semaphores, barriers, the parts of a share and the turns of repair.
// Fails:   throws Violation.

#include "tests/coord/simulation/lock_user.hpp"
#include "tests/coord/simulation/repair_user.hpp"
#include "tests/coord/simulation/semaphore_user.hpp"
#include "tests/coord/simulation/share_user.hpp"
#include "tests/coord/simulation/simulated_client.hpp"
#include "tests/coord/simulation/simulated_server.hpp"
#include "tests/coord/simulation/virtual_time.hpp"
#include "tests/support/simulated_faults.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace coord {

class ServerHistory {
public:
    explicit ServerHistory(SimulatedWorld& world);

    void run();

private:
    void applied(Zxid zxid, const TreeModel::Applied& command);
    void judge_expiry(const TreeModel::Applied& command) const;
    void bring_recipes();
    void disturb_clients();
    void disturb(SimulatedClient& client);
    void disturb(ClientMachine& machine);
    void await_recipes();
    void end_recipes();
    void run_until(SimulatedTime time);
    template <class Condition>
    void run_to(Condition condition, const char* what);
    void recover();
    [[nodiscard]] bool is_settled() const;
    [[nodiscard]] bool have_read_all();
    void judge();
    void judge_state(const SimulatedServer& server) const;
    void judge_registers();

    SimulatedWorld& world_;
    std::optional<VirtualTime> time_;  // for the machines that use recipes
    RaftRecord raft_;
    TreeModel model_;
    SessionContacts contacts_;
    ServerRecords records_{raft_, model_, contacts_};
    ServerOptions options_;
    ClientNetwork network_;
    SimulatedCluster cluster_;
    SimulatedFaults faults_;
    RegisterCalls registers_;
    ClientRecords client_records_;
    std::vector<std::unique_ptr<SimulatedClient>> clients_;
    LockRecord lock_record_;
    std::vector<std::unique_ptr<LockUser>> lock_users_;
    SemaphoreRecord semaphore_record_;
    std::vector<std::unique_ptr<SemaphoreUser>> semaphore_users_;
    ShareRecord share_record_;
    std::vector<std::unique_ptr<ShareUser>> share_users_;
    RepairRecord repair_record_{model_};
    std::vector<std::unique_ptr<RepairUser>> repair_users_;
    SimulatedTime pause_max_;
    std::optional<SimulatedTime> calm_since_;
};

}  // namespace coord
