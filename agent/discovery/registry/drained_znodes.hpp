#pragma once
// Writes the znodes with a host's drains: the list, and the newest changes of a long list.
//
// Fed by:  Drains.
// Thread:  agent.
// Holds:   no change is lost, however many agents write. Whoever writes the list includes the newest
//          changes, and removes their znode in the same transaction.
// Fails:   a Rejection if the ensemble refused the change, or the list would be too long.

#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/client/client.hpp"

#include <cstddef>
#include <functional>
#include <string>

namespace agent::registry {

// A list as last read or written. For a long list, comparing the text is much faster than parsing.
struct KnownDrains {
    std::string text = "{}";
    Drained drained = {};
};

// Edits the list in the znode `path`. Removes the znode if the list is empty afterwards.
coord::Task<Verdict> change_drains(coord::Client& client,
                                   std::string path,
                                   KnownDrains& known,
                                   std::function<void(Drained&)> edit);

// Adds a line (see recent_drains.hpp) to the newest changes, which may have `bytes_max`. Returns false
// if that is not possible: then change the list, or learn there what is wrong.
coord::Task<bool>
add_recent_drain(coord::Client& client, std::string path, std::string line, std::size_t bytes_max);

Rejection refuse_drain(const std::string& why);

}  // namespace agent::registry
