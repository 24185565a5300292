#pragma once
// Begins TLS on the connections that `http.tls_listen` accepts.
//
// Fed by:  Server, with each accepted socket; the files of certificate and key, which are reloaded
//          when they change.
// Read by: TlsRelay. Its first read makes the handshake, so the limits of a connection apply to it.
// Thread:  http. metrics() may be called from any thread.
// Fails:   the constructor throws std::runtime_error, which names the file and the fault.

#include "agent/base/config/settings/http.hpp"
#include "coord/base/established_tls.hpp"
#include "coord/base/tls_context.hpp"

#include <boost/asio/generic/stream_protocol.hpp>

#include <memory>
#include <string>
#include <vector>

namespace http {

class TlsSessions {
public:
    TlsSessions(boost::asio::io_context& io, const agent::config::HttpConfig& config);

    // Takes the socket over. Returns null, and closes it, if no session can be created.
    [[nodiscard]] std::shared_ptr<coord::EstablishedTls>
    begin(boost::asio::generic::stream_protocol::socket socket) const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const {
        return context_.metrics("roster_http_tls");
    }

private:
    coord::TlsContext context_;
};

// Returns why the certificate or the key cannot be used; empty if they can, or are not needed.
std::string find_tls_fault(const agent::config::HttpConfig& config);

}  // namespace http
