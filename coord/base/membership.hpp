#pragma once
// An operator's requests to list or change the servers of the core, and the answers.
//
// Fed by:  the HTTP API.
// Read by: MemberOrders, which executes them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace coord {

// The numbers are used on the wire.
struct MembershipOrder {
    // add: as a stand-by, which replicates but does not vote. relocate: sent by a server whose own
    // address has changed. finish_upgrade: see PendingUpgrade. replace: the member at `address`
    // takes the place of `member`, some time after the answer.
    enum class Kind : std::uint8_t {
        list = 0,
        add = 1,
        promote = 2,
        demote = 3,
        remove = 4,
        relocate = 5,
        finish_upgrade = 6,
        replace = 7
    };

    Kind kind = Kind::list;
    std::uint64_t member = 0;  // 0: the server at `address`
    std::string address;
};

struct ListedServer {
    // waiting: belongs to no cluster and can be added.
    enum class Role : std::uint8_t { standby = 0, voter = 1, spare = 2, waiting = 3 };

    std::uint64_t member = 0;
    std::string address;
    Role role = Role::standby;
    bool leads = false;
    bool connected = false;                    // to the leader
    std::optional<std::uint64_t> behind = {};  // log entries missing; nullopt: unknown
    std::optional<std::size_t> agents = {};    // whose sessions it has; nullopt: not counted
    bool is_full = false;                      // its disk is below the reserve
};

// After an upgrade, all servers keep writing the previous release's format, so that a downgrade
// stays possible. They switch to the new format once every server has supported it for a day, or on
// request.
struct PendingUpgrade {
    std::chrono::seconds left{};  // of that day; counts down only while `waits_for` is empty
    std::vector<std::uint64_t> waits_for;  // servers that are not known to have this release
};

struct MembershipAnswer {
    // wrong: invalid request. unknown: no such server. refused: not possible now. unavailable: try
    // again, or ask another server.
    enum class Verdict : std::uint8_t {
        done = 0,
        wrong = 1,
        unknown = 2,
        refused = 3,
        unavailable = 4
    };

    Verdict verdict = Verdict::done;
    // Tells the operator what to do. For a list: what this server is waiting for, if it has no
    // cluster.
    std::string why;
    std::uint64_t cluster = 0;  // id
    std::uint64_t index = 0;    // of the last log entry
    std::vector<ListedServer> servers;
    std::optional<PendingUpgrade> upgrade = {};  // as seen by the server that was asked
    std::size_t voters_wanted = 0;               // by that server; 0: any number
};

// How the leader keeps the number of voters up.
struct Healing {
    std::size_t voters = 0;  // 0: no dead server is replaced
    std::chrono::milliseconds replace_after{};
};

}  // namespace coord
