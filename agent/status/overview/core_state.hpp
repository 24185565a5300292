#pragma once
// The servers of the core as their leader sees them, for the bulletin.
//
// Fed by:  HostKeeper, with the leader's list of servers.
// Thread:  any; pure code.
// Holds:   a server is late only if it lacks many entries, because a few are always in flight, or
//          if it has not answered the leader yet.

#include "agent/base/model/service.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/membership.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

namespace agent::overview {

using ServerNodes = std::map<std::string, std::string>;  // names of nodes by their raft_id

// `before`: the last bulletin; it tells how long a server has been in its state.
bulletins::CoreBulletin describe_core(const coord::MembershipAnswer& answer,
                                      const ServerNodes& nodes,
                                      const bulletins::CoreBulletin& before,
                                      std::int64_t now_ms);

// The server's own report comes sooner than the master's, which may be on that server.
void note_stuck_disk(const NodeRecord& host, bulletins::CoreServer& server);

// Finds servers that stay at one entry though the leader has newer ones. A host whose server can store
// nothing cannot say so itself. One that lacked many entries at first may be receiving a snapshot.
class StuckServers {
public:
    static constexpr std::chrono::seconds patience{10};

    // Sets `is_stuck` and `is_late` in `to`, which describes `answer`.
    void mark(const coord::MembershipAnswer& answer,
              std::chrono::steady_clock::time_point now,
              bulletins::CoreBulletin& to);

private:
    struct Halt {
        std::uint64_t entry = 0;
        std::chrono::steady_clock::time_point since;
    };
    std::map<std::string, Halt> halts_;  // by address
};

}  // namespace agent::overview
