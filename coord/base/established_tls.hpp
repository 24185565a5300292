#pragma once
// A TLS connection after its handshake, on its way to the thread that serves it.
//
// Fed by:  the core, whose TLS port also accepts HTTP clients and other sites.
// Read by: http; agent/cluster/sites.
// Thread:  one at a time. cut() may be called from any thread.
// Holds:   the socket is non-blocking, and stays open as long as this object lives.

#include "coord/base/freed.hpp"
#include "coord/base/tls_peer.hpp"

#include <memory>
#include <openssl/ssl.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace coord {

// The ALPN protocol of another cluster. The handshake does not verify such a client's certificate.
inline constexpr std::string_view site_protocol = "roster-site";

struct EstablishedTls {
    EstablishedTls(int its_socket, SSL* its_session, TlsPeer its_peer, std::string its_address)
        : socket(its_socket),
          session(its_session),
          peer(std::move(its_peer)),
          address(std::move(its_address)) {}
    ~EstablishedTls() { ::close(socket); }
    EstablishedTls(const EstablishedTls&) = delete;
    EstablishedTls& operator=(const EstablishedTls&) = delete;

    // Shuts the connection down. This also wakes a thread that is waiting for the socket.
    void cut() const { ::shutdown(socket, SHUT_RDWR); }

    const int socket;
    const std::unique_ptr<SSL, Freed<::SSL_free>> session;
    const TlsPeer peer;
    const std::string address;  // of the client, without its port
};

}  // namespace coord
