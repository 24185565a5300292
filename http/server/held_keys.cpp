// Tested by: tests/system/replays_test.py
#include "http/server/held_keys.hpp"

#include "http/server/api.hpp"

#include <functional>
#include <utility>

namespace http {

coord::Task<HeldKeys>
hold_keys(Api& api, std::vector<agent::keys::KeyRange> ranges, agent::keys::Keep keep) {
    using Held = coord::Result<agent::keys::KeyHolds>;
    auto& kv = api.stores.kv;
    HeldKeys keys;
    if (!kv.is_bounded()) co_return keys;
    std::function<coord::Task<Held>()> work = [&kv, ranges = std::move(ranges), keep] {
        return kv.hold(ranges, keep);
    };
    auto held = co_await api.agent.run<Held>(std::move(work), agent_patience);
    if (!held)
        keys.refusal = refuse_late();
    else if (*held)
        keys.holds = std::move(**held);
    else if (held->error() == coord::Errc::quota_exceeded)
        keys.refusal = refuse_large_keys();
    else
        keys.refusal = plain(500,
                             ApiError::no_leader,
                             "this agent keeps only the keys that its host has read before");
    co_return keys;
}

coord::Task<HeldKeys> hold_keys(Api& api, agent::keys::KeyRange range, agent::keys::Keep keep) {
    return hold_keys(api, std::vector{std::move(range)}, keep);
}

Response refuse_large_keys() {
    return plain(413,
                 "These keys are too large for this agent's memory: ask for a longer prefix, ask a "
                 "server, or raise catalog.key_bytes_max");
}

}  // namespace http
