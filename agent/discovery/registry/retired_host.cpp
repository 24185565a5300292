#include "agent/discovery/registry/retired_host.hpp"

#include "agent/base/model/service.hpp"
#include "agent/discovery/registry/recent_drains.hpp"

#include <boost/asio/steady_timer.hpp>

namespace agent::registry {
namespace {

const Drain revoked{.reason = "revoked", .now = true};

// `now_ms`: the core's time.
coord::Task<void> leave_word(coord::Client& client, std::string node, std::int64_t now_ms) {
    constexpr std::chrono::milliseconds lasts = std::chrono::hours(1);
    Drained drained;
    drained.host = TimedDrain(revoked, {lasts.count()});
    drained.host->until_ms = now_ms + lasts.count();
    const auto path = drained_path(node);
    static_cast<void>(co_await client.ensure_path(path));
    static_cast<void>(co_await client.remove(recent_path(path)));
    static_cast<void>(co_await client.set_data(path, encode(drained)));
}

}  // namespace

bool is_revoked(const Drained& drained) {
    return drained.host && drained.host->until_ms != 0 && drained.host->now &&
           drained.host->reason == revoked.reason;
}

bool is_revoked(const NodeRecord& node) { return node.drain == revoked; }

coord::Task<void>
retire_host(coord::Client& client, std::string node, std::chrono::milliseconds again_after) {
    constexpr int attempts = 10;
    const auto path = node_path(node);
    for (int i = 0; i < attempts; ++i) {
        const auto found = co_await client.get_data(path);
        auto record = decode_node(found ? found->data : "").value.value_or(NodeRecord());
        if (record.external) co_return;  // The name now belongs to a machine without an agent.
        // At first the drain may be that of another command, and the host may yet undo it.
        if (i > 0 && is_revoked(record)) {
            co_await leave_word(client, node, found->stat.mtime);
            // If the host had no session, this znode is ours, and all agents have seen it.
            const bool is_ours = found->stat.ephemeral_owner == client.session().id;
            if (is_ours) static_cast<void>(co_await client.remove(path));
            co_return;
        }
        record.name = node;
        record.drain = revoked;
        const auto content = encode(record);
        if (found)
            static_cast<void>(co_await client.set_data(path, content, found->stat.version));
        else
            static_cast<void>(co_await client.create(path, content, coord::CreateMode::ephemeral));
        boost::asio::steady_timer pause(client.io(), again_after);
        co_await pause.async_wait(coord::use_tuple);
    }
}

}  // namespace agent::registry
