#pragma once
// Remembers and reports that another living agent has the name of this node.
//
// Fed by:  Registrar, with what its Reconciler finds; the file "clone" in the data directory.
// Read by: Registrar; the master, which follows /roster/namesakes and tells all hosts.
// Thread:  agent.
// Holds:   if the other agent has this node's id as well, this host is its clone. A clone writes
//          the file, and does not claim the name until an operator has removed the file.
// Fails:   a file that cannot be written is a problem, and is retried every second. The clone waits all the same.

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/async.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/client/client_options.hpp"

#include <filesystem>
#include <optional>
#include <string>

namespace agent::registry {

class NameConflict {
public:
    // Reads the file. Without a `data_dir`, no host counts as a clone.
    NameConflict(coord::Client& client,
                 const NodeRecord& self,
                 const std::filesystem::path& data_dir);

    void on_session_state(coord::SessionState state);
    void stop() { telling_.stop(); }

    // This agent has proved to be alive, and holds the name.
    void note_owner(const NodeRecord& owner);
    void note_claimed();
    // Returns false while a clone waits for an operator.
    bool may_claim();

    // Says why nothing is registered, and what to do; empty: there is no conflict.
    [[nodiscard]] std::string describe() const;
    [[nodiscard]] Problems problems() const;

private:
    void begin(std::string owner_address, bool is_clone);
    void save();
    coord::Task<void> tell(coord::Loop::Run run);

    coord::Client& client_;
    const std::string id_;
    const std::filesystem::path file_;
    bulletins::Namesake self_;
    std::optional<std::string> owner_address_;  // during a conflict
    bool is_waiting_ = false;                   // for an operator
    bool is_saved_ = false;                     // the file has been there
    coord::Loop telling_;
};

}  // namespace agent::registry
