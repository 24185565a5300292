#pragma once
// Gets a service or a host from a server, on an agent that follows only a part of the catalog.
//
// Fed by:  Router; handlers that learn from the request's body what they need.
// Thread:  http.
// Fails:   503 if no server answers; 429 above catalog.follow_max.

#include "agent/discovery/following/following.hpp"
#include "http/server/message.hpp"

#include <optional>

namespace http {

using agent::following::Keep;
using SubjectKind = agent::following::Subject::Kind;

// Waits until `api.catalog` has the subject. Returns a refusal if it cannot get it.
coord::Task<std::optional<Response>>
learn(Api& api, SubjectKind kind, std::string name, Keep keep = Keep::if_asked_again);

}  // namespace http
