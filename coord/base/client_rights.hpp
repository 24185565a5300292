#pragma once
// Access control for clients of the core, in addition to the znodes' ACLs.
//
// Fed by:  agent/cluster/rights, which has the rules.
// Read by: RequestProcessor, for each request of a client.
// Thread:  coord.

#include "coord/base/tls_peer.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace coord {

struct ZnodeUse {
    // read_all asks whether the client may read every znode. A refusal only means that each event
    // is checked for itself.
    enum class Kind : std::uint8_t { read, create, write, remove, administer, read_all };

    Kind kind{};
    std::string_view path;  // of a sequential znode: with any sequence number
    // Only for `create`:
    bool is_ephemeral = false;
    bool is_open = true;  // its ACL gives everyone all permissions
};

struct Ruling {
    bool is_allowed = true;
    // Checked when the write is applied, because the znodes can change until then.
    bool guards_removal = false;     // removing a znode also requires WRITE on the znode itself
    bool spares_ephemerals = false;  // other sessions' ephemeral znodes must not be changed

    bool operator==(const Ruling&) const = default;
};

// The rules for one client. Empty: only the ACLs apply.
using ClientRights = std::function<Ruling(const ZnodeUse& use)>;
// Returns the rules for a client that has just connected. `certificate` is null if it has none.
using FindRights = std::function<ClientRights(int socket, const TlsPeer* certificate)>;

}  // namespace coord
