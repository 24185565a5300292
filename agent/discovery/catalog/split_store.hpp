#pragma once
// Writes and removes the splits of services.
//
// Fed by:  /v1/roster/splits, on a server.
// Thread:  agent.
// Holds:   a split is replaced as a whole, so the later of two operators wins. Repeating the present
//          split writes nothing.
// Fails:   returns the core's error.

#include "agent/discovery/catalog/split.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/note.hpp"

#include <optional>
#include <string>

namespace agent::catalog {

// Without `split`, it removes the service's. Returns the split that the service had before.
coord::Task<coord::Result<std::optional<Split>>> write_split(coord::Client& client,
                                                             std::string service,
                                                             std::optional<Split> split,
                                                             coord::Note note);

}  // namespace agent::catalog
