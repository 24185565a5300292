#pragma once
// Brings keys into the view of an agent that follows only those that its host asks for.
//
// Thread:  http.
// Fails:   500 without the core; 413 if the keys are too large for this agent.

#include "agent/cluster/keys/kv.hpp"
#include "coord/base/async.hpp"
#include "http/server/message.hpp"

#include <optional>
#include <vector>

namespace http {

// `api.kv` has the keys while this exists, unless they are dropped.
struct HeldKeys {
    agent::keys::KeyHolds holds;
    std::optional<Response> refusal;

    [[nodiscard]] bool are_dropped() const { return agent::keys::is_any_dropped(holds); }
};

coord::Task<HeldKeys> hold_keys(Api& api,
                                std::vector<agent::keys::KeyRange> ranges,
                                agent::keys::Keep keep = agent::keys::Keep::briefly);
coord::Task<HeldKeys> hold_keys(Api& api,
                                agent::keys::KeyRange range,
                                agent::keys::Keep keep = agent::keys::Keep::briefly);

Response refuse_large_keys();

}  // namespace http
