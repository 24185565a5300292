#pragma once
// Passes a plain member's requests to a server's agent, for what only a server may write or knows.
//
// Fed by:  the catalog, with the servers that are there; http, with the requests.
// Thread:  agent. is_member() may be called from any thread.
// Fails:   see net::ServerLink.

#include "agent/base/net/http_client.hpp"
#include "agent/base/net/server_link.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>

#include <map>
#include <optional>
#include <string>
#include <variant>

namespace agent::following {

class ServerRequests {
public:
    static constexpr bool has_no_problems = true;

    // `servers` has no certificate unless this host has joined a cluster.
    ServerRequests(boost::asio::io_context& io, bool is_server, const net::Servers& servers);

    void publish(const catalog::Publication& publication);

    [[nodiscard]] bool is_member() const { return link_.has_value(); }  // a plain one
    // Only for a member. The request's `url` is only its target.
    coord::Task<std::variant<net::HttpReply, net::HttpFailure>> pass_on(net::HttpRequest request);

private:
    std::optional<net::ServerLink> link_;
    std::map<std::string, std::string> addresses_;  // by server
    bool has_core_ = false;
};

}  // namespace agent::following
