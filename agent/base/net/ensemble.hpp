#pragma once
// The servers of an existing ensemble, and which of them is the leader.
//
// Fed by:  the connection string; main, whenever the session connects. That is often enough,
//          because all servers close their connections when the leader changes.
// Read by: http, for the status. It may use any thread, so a mutex guards the leader.
// Thread:  agent.
// Source:  ZooKeeper administrator's guide, "srvr", the only four-letter word that is enabled by
//          default.
// Fails:   never; if no server responds, the leader is unknown.

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace agent::net {

struct EnsembleOptions {
    std::chrono::milliseconds answer_timeout{1000};  // of one server
    std::chrono::milliseconds ask_again{1000};       // if there is no leader
    int rounds_max = 10;
};

class Ensemble {
public:
    // `connect` must be a valid connection string.
    Ensemble(boost::asio::io_context& io, const std::string& connect, EnsembleOptions options = {});
    ~Ensemble();
    Ensemble(const Ensemble&) = delete;
    Ensemble& operator=(const Ensemble&) = delete;

    // Asks each server whether it is the leader, until one is.
    void find_leader();
    void stop();

    [[nodiscard]] const std::vector<std::string>& servers() const;  // "zk1:2181"
    // One of servers(); empty: unknown. Call it from any thread.
    [[nodiscard]] std::string leader() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::net
