#pragma once
// EnableTagOverride: catalog/register on any host changes the tags of an agent's instance.
//
// Only an instance's own agent may write its znode. So the caller's agent leaves the tags in an
// ephemeral znode below /roster/tags. The other stores and publishes them, and empties that znode.
//
// Fed by:  external_entries.
// Read by: TagOverrides, on the agent of the instance.
// Thread:  agent.
// Holds:   success means that the tags are on disk and in the tree.
// Fails:   Rejection::Kind::unavailable, if the other agent does not answer in time.

#include "agent/base/model/service.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/changes.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::registry {

inline constexpr const char* tags_root = "/roster/tags";

struct TagRequest {
    std::string node;
    std::string id;
    std::vector<std::string> tags;
};

// Asks the agent of this instance to take its tags. `answers` counts the changes below `tags_root`.
coord::Task<Verdict>
ask_for_tags(coord::Client& client, coord::Changes& answers, InstanceRecord instance);
// Returns nothing for one that is answered, or malformed.
std::optional<TagRequest> read_tag_request(std::string_view data);

}  // namespace agent::registry
