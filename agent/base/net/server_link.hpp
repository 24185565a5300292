#pragma once
// Sends a plain member's HTTP requests to the agent of a server, with the host's certificate.
//
// Fed by:  orders, questions to hosts, and whatever needs more of the catalog than the agent follows.
// Thread:  the one that runs `io`.
// Holds:   it stays with the server that answered last. A request that may change something is
//          never sent twice, nor one whose body has been taken in part. With `needs_core_header`, a
//          server that has lost the core answers only if no other does.
// Fails:   HttpFailure of the last server that was tried.

#include "agent/base/net/http_client.hpp"
#include "agent/base/net/servers.hpp"
#include "coord/base/tls_context.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace agent::net {

// Set it in a request while this agent has the core: then some server has it, too. A server without
// the core does nothing, and answers 503 with the same header.
inline constexpr const char* needs_core_header = "X-Roster-Needs-Core";

class ServerLink {
public:
    // Whether the next server should be asked instead.
    using IsUseless = std::function<bool(const HttpReply&)>;

    ServerLink(boost::asio::io_context& io, Servers servers);

    // The request's `url` is only its target. `present` has the addresses of the servers that are
    // there now. They are tried first, with the configured port.
    coord::Task<std::variant<HttpReply, HttpFailure>>
    send(HttpRequest request, std::vector<std::string> present, IsUseless is_useless = {});
    // Sends it to this server only: "10.0.0.1:2281". The link must have a certificate.
    coord::Task<std::variant<HttpReply, HttpFailure>> send_to(const std::string& server,
                                                              HttpRequest request);

private:
    [[nodiscard]] std::vector<std::string> list_urls(const std::vector<std::string>& present) const;

    boost::asio::io_context& io_;
    Servers servers_;
    std::optional<coord::TlsContext> tls_;
    std::shared_ptr<IdleConnections> idle_;
    std::string last_;  // that answered
};

}  // namespace agent::net
