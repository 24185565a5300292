#pragma once
// Brings the values of keys into the view of an agent that has a bound for them.
//
// Thread:  http.
// Fails:   500 without the core; 413 if the values are too large for one read.

#include "agent/cluster/keys/kept_values.hpp"
#include "coord/base/async.hpp"
#include "http/server/message.hpp"

#include <optional>

namespace http {

// Returns the refusal, if there is one.
coord::Task<std::optional<Response>> load_values(Api& api, agent::keys::KeyRange range);

}  // namespace http
