#include "agent/base/host/core_session.hpp"

#include "agent/base/net/within.hpp"
#include "coord/base/log.hpp"

#include <chrono>
#include <stdexcept>
#include <utility>

namespace agent::host {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;

CoreSession::CoreSession(coord::Client& client,
                         DataDir& data,
                         coord::Executor& disk,
                         CoreSessionOptions options)
    : client_(client),
      data_(data),
      disk_(disk),
      options_(std::move(options)),
      leaderless_(client.io()) {}

void CoreSession::on_session_state(coord::SessionState state) {
    if (state != coord::SessionState::connected) return;
    disk_.post([this, session = client_.session()] {
        try {
            data_.save_session(options_.owner, session);
        } catch (const std::runtime_error& unwritable) {
            coord::logger("agent").error("session not kept for a restart why=\"{}\"",
                                         unwritable.what());
        }
    });
}

coord::Task<void> CoreSession::stop(Ending ending) {
    if (ending == Ending::restarts) {
        client_.abandon();
        co_return;
    }
    leave_only_with_leader(options_.has_leader());
    co_await withdraw();
    co_await client_.close(3s);
    leaderless_.cancel();
    disk_.join();
    data_.forget_session();
}

void CoreSession::leave_only_with_leader(bool had_leader) {
    leaderless_.expires_after(200ms);
    leaderless_.async_wait([this, had_leader](const auto& cancelled) {
        if (cancelled || client_.state() == coord::SessionState::closed) return;
        const bool has_leader = options_.has_leader();
        if (had_leader || has_leader) return leave_only_with_leader(has_leader);
        coord::logger("agent").warn("session left to its timeout why=\"no leader\"");
        client_.abandon();
    });
}

// The services go first, and the node when all agents have noticed: they might hold what vanishes
// together with its node.
coord::Task<void> CoreSession::withdraw() {
    auto& io = client_.io();
    const auto had_services = co_await net::within(io, 1s, "withdraw", options_.withdraw());
    if (!had_services.value_or(false)) co_return;
    boost::asio::steady_timer noticed(io, 500ms);
    co_await noticed.async_wait(coord::use_tuple);
}

}  // namespace agent::host
