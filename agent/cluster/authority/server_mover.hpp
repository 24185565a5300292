#pragma once
// Keeps the session of a joined agent on the server that suits it best.
//
// Fed by:  HostMembership, with the list of servers, the master's bulletins and the session's state.
// Read by: the client, which tries the servers in this order, and moves when it is told to.
// Thread:  agent.
// Holds:   a server counts as well unless a bulletin says otherwise. No move interrupts a request.

#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/server_choice.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <set>
#include <string>

namespace agent::authority {

class ServerMover {
public:
    // `credentials` must outlive this object.
    ServerMover(coord::Client& client, std::string node, const Credentials& credentials);

    // Call it before the client starts, and when the credentials have other servers.
    void update();
    void publish(const bulletins::Bulletins& bulletins);
    void on_session_state(coord::SessionState state);
    void stop();

private:
    void plan();
    void move_at(MovePlan::Move move);

    coord::Client& client_;
    const std::string node_;
    const Credentials& credentials_;
    std::set<std::string> unwell_;  // addresses of servers
    std::size_t agents_ = 0;
    Fleet fleet_;
    MovePlan plan_;
    bool is_stopped_ = false;
    boost::asio::steady_timer timer_;  // until the next move
};

}  // namespace agent::authority
