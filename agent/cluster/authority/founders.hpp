#pragma once
// Decides when empty servers with cluster.voters found a cluster, and which of them does.
//
// Fed by:  AutoJoin, with the answers of all listed machines.
// Thread:  any; a pure function.
// Holds:   the server with the smallest id pledges to found a cluster with the set that it sees. The
//          others copy that pledge if they see the same set, and it founds once all have. A server
//          holds one pledge at a time, and keeps it until its founder has given it up. So two sets
//          that have a server in common never both found a cluster. This requires that a pledge
//          is on disk before it is shown, and that the answers are younger than the own pledge.

#include <cstddef>
#include <string>
#include <vector>

namespace agent::authority {

struct EmptyServer {
    std::string id;
    std::string pledge = {};  // empty: it has none
    std::string address = {};
};

struct FoundingStep {
    std::string pledge;     // this server's, from now on
    std::string waits_for;  // a sentence; empty: this server founds the cluster now
    bool is_stuck = false;  // Its founder is gone, and may have founded a cluster.
};

// `others` may have a server several times, and this server too. `nonce` is for a new pledge.
FoundingStep decide_founding(const EmptyServer& self,
                             const std::vector<EmptyServer>& others,
                             std::size_t voters,
                             const std::string& nonce);

}  // namespace agent::authority
