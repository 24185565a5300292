#pragma once
// The cluster operations that this host offers to the HTTP API.
//
// Fed by:  http/roster/cluster.
// Read by: agent/main, which carries it out.
// Thread:  agent; `state` may be called from any thread.

#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "coord/base/async.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace agent::authority {

struct ClusterAnswer {
    std::string refusal = {};  // a sentence; empty: done
    bool is_unknown = false;   // refused, because there is no such invitation or host
    bool restarts = false;     // the agent restarts now. For an invitation: ask again afterwards
    std::string token = {};    // the invitation
    std::vector<Invitation> invitations = {};  // those listed, or those that a change has ended
    bool waits = false;                        // refused, because no server could judge the request
    bool distrusts_secret = false;  // the change has suspended what cluster.secret_file admits
    std::string advice = {};
};

// How far the replacement of a server has come.
struct ServerSwap {
    enum class Step : std::uint8_t { awaits_server, catches_up, swaps, done };

    std::string refusal = {};
    bool is_unknown = false;
    bool waits = false;  // refused, but only for the moment
    Step step = Step::awaits_server;
    std::uint64_t member = 0;  // the old server's id in the core
};

struct ClusterState {
    std::string cluster;  // its authority's name; empty: this host belongs to none
    HostRole role = HostRole::agent;
    std::string address;  // this host's, for the others
    std::vector<std::string> servers;
};

// While the cluster replaces its authority.
struct AuthorityChange {
    std::vector<std::string> late;  // hosts without a certificate of the new authority
    std::int64_t until_ms = 0;      // then they are no longer admitted; 0: nothing is replaced
};

struct ClusterDoor {
    // Gives the servers in roster.toml an authority, so that other hosts can join.
    std::function<coord::Task<ClusterAnswer>()> create;
    // Gives the cluster a new authority, which all hosts follow.
    std::function<coord::Task<ClusterAnswer>()> replace;
    // `address`: where the others reach this host; empty: the address of the default route.
    std::function<coord::Task<ClusterAnswer>(InvitationTerms terms, std::string address)> invite;
    std::function<coord::Task<ClusterAnswer>()> list_invitations;
    std::function<coord::Task<ClusterAnswer>(std::string id)> revoke_invitation;
    // `discard`: even if that loses keys, DNS names or members.
    std::function<coord::Task<ClusterAnswer>(std::string token, bool discard)> join;
    std::function<coord::Task<ClusterAnswer>(std::string node)> revoke;
    // Takes the next step. Call it until the swap is done.
    std::function<coord::Task<ServerSwap>(std::string old, std::string successor)> replace_server;
    std::function<coord::Task<AuthorityChange>()> change;  // known to servers only
    std::function<ClusterState()> state;
};

}  // namespace agent::authority
