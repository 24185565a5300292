#pragma once
// Sends a plain member's HTTP requests to the agent of a server, with the host's certificate.
//
// Fed by:  Orders, for requests about jobs and files.
// Thread:  agent.
// Holds:   it stays with the server that answered last. A request that may change something is
//          never sent twice.
// Fails:   HttpFailure of the last server that was tried.

#include "agent/net/http_client.hpp"
#include "coord/base/tls_context.hpp"

#include <boost/asio/io_context.hpp>

#include <string>
#include <variant>
#include <vector>

namespace agent::orders {

class ServerLink {
public:
    // `configured`: "10.0.0.1:2281".
    ServerLink(boost::asio::io_context& io,
               coord::TlsOptions certificate,
               std::vector<std::string> configured);

    // The request's `url` is only its target. `addresses` are those of the servers that are there
    // now. They are tried first, with the configured port.
    coord::Task<std::variant<net::HttpReply, net::HttpFailure>>
    send(net::HttpRequest request, std::vector<std::string> addresses);

private:
    [[nodiscard]] std::vector<std::string>
    list_servers(const std::vector<std::string>& addresses) const;

    boost::asio::io_context& io_;
    coord::TlsContext tls_;
    std::vector<std::string> configured_;
    std::string last_;  // that answered
};

}  // namespace agent::orders
