#pragma once
// Has the root duty close connections, one request at a time.
//
// Fed by:  SilenceWatch, with dead and hung instances; Redirector, with those that have lost a tag.
// Thread:  agent.
// Fails:   a problem. It asks again for the unwanted peers of a request that has failed.

#include "agent/base/host/hook_table.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/connections/close_request.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <string>

namespace agent::connections {

class Closer {
public:
    // `is_on`: the settings allow closing, so it finds out at its start whether that works.
    Closer(boost::asio::io_context& io, host::HookTable& hook_table, bool is_on);

    void start();
    void stop() { loop_.stop(); }
    void close(DeadEndpoints dead);
    void close(UnwantedPeers unwanted);
    [[nodiscard]] Problems problems() const;

private:
    coord::Task<void> close_some(coord::Loop::Run run);

    boost::asio::io_context& io_;
    host::HookTable& hook_table_;
    const bool is_on_;
    DeadEndpoints dead_;  // These two wait for the request before them.
    UnwantedPeers unwanted_;
    std::string failure_;  // of the last request
    int retries_ = 0;
    coord::Loop loop_;
};

}  // namespace agent::connections
