#pragma once
// The client side of TLS: which certificates it trusts, and for which names.
//
// Fed by:  http_client, checks/tcp_check.
// Thread:  the one that runs the stream.
// Holds:   TLS 1.2 or later, with the system's certificate authorities, or those of $SSL_CERT_FILE
//          and $SSL_CERT_DIR. As for Go's programs, a trusted authority need not be a root.
// Fails:   an error message: "TLS: the certificate is refused: hostname mismatch".

#include "coord/base/async.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>

#include <string>

namespace agent::net {

// Without the system's authorities, it trusts none until the caller adds some.
boost::asio::ssl::context client_tls(bool trusts_system = true);

// Returns an error message; empty if it succeeded. With `skip_verify`, it accepts any certificate.
coord::Task<std::string> handshake(boost::asio::ssl::stream<boost::asio::ip::tcp::socket&>& stream,
                                   std::string name,
                                   bool skip_verify);

// A resumed session needs no certificates, which saves both sides most of the handshake's time. The
// connection's context keeps the last session of each server, so new certificates end them all.
void resume_session(SSL* connection, const std::string& server);  // before the handshake
void keep_session(SSL* connection, const std::string& server);    // after the reply

}  // namespace agent::net
