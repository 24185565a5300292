#pragma once
// Keeps a write that was meant for one key from changing a later key of the same name.
//
// A znode's version begins at 0 again when it is deleted and created, and ZooKeeper can check
// nothing else. So each key belongs to one of 1,000 znodes that are never deleted, its generation.
// Creating the key raises the version of its generation, and a write that relies on the key's
// version checks that of its generation, too.
//
// Fed by:  KvStore and Consul's transactions.
// Thread:  agent.
// Holds:   the check is sound if the view that has the key is at least as new as the generation's
//          version. So read the generations, wait for the view, and only then look at the keys.
// Fails:   as Client's operations. Another key of the same generation can cause a conflict: retry.

#include "coord/client/client.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::keys {

inline constexpr std::string_view generations_root = "/roster/generations";

using Generations = std::map<std::string, std::int32_t>;  // versions, by path

// The same in all releases.
std::string generation_path(std::string_view key);

// Returns the generations that these operations check or raise.
std::set<std::string> generations_in(const std::vector<coord::Op>& ops);
// Puts the versions into the checks of generations. Any other gets 0, which passes only if none of
// its keys was ever created.
void expect_generations(const Generations& generations, std::vector<coord::Op>& ops);

// Creates those that are missing.
coord::Task<coord::Result<Generations>> read_generations(coord::Client& client,
                                                         std::set<std::string> paths);

}  // namespace agent::keys
