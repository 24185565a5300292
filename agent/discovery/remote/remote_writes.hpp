#pragma once
// Writes the instances of other sites to the tree.
//
// Fed by:  SiteKeeper; Exchange, with those of sites that were removed.
// Thread:  agent.
// Holds:   each transaction begins with a fence, so a server that has lost the link writes nothing.
// Fails:   with the first error of the transaction.

#include "agent/discovery/catalog/remote_tree.hpp"
#include "agent/discovery/remote/receiver.hpp"
#include "coord/client/client.hpp"

#include <string>
#include <vector>

namespace agent::remote {

// Creates the znodes of services, too. `stored` tells which exist. `writes` must outlive the call.
coord::Task<coord::Error> write_remote(coord::Client& client,
                                       const catalog::RemoteTree& stored,
                                       coord::Op fence,
                                       const std::vector<Write>& writes);

// Removes some of the instances of a site that has no record, and nothing if it has one.
coord::Task<coord::Error>
remove_remote(coord::Client& client, const catalog::RemoteTree& stored, std::string site);

}  // namespace agent::remote
