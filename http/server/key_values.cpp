// Tested by: tests/system/replays_test.py
#include "http/server/key_values.hpp"

#include "agent/cluster/keys/kv.hpp"
#include "http/server/api.hpp"

#include <functional>
#include <utility>

namespace http {

coord::Task<std::optional<Response>> load_values(Api& api, agent::keys::KeyRange range) {
    auto& kv = api.stores.kv;
    if (!kv.is_bounded()) co_return std::nullopt;
    std::function<coord::Task<coord::Error>()> work = [&kv, range]() -> coord::Task<coord::Error> {
        const auto loaded = co_await kv.load(range);
        co_return loaded ? coord::Error() : loaded.error();
    };
    const auto error = co_await api.agent.run<coord::Error>(std::move(work), agent_patience);
    if (!error) co_return refuse_late();
    if (!*error) co_return std::nullopt;
    if (*error == coord::Errc::quota_exceeded)
        co_return plain(413,
                        "These keys are too large for this agent's memory: ask for a longer "
                        "prefix, or ask a server");
    co_return plain(500,
                    ApiError::no_leader,
                    "this agent keeps only the values that its host has asked for before");
}

}  // namespace http
