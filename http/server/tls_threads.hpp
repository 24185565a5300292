#pragma once
// Runs the TlsRelays of clients, so that handshakes and encryption do not hold up the http thread.
//
// Fed by:  Server, with each TLS client.
// Thread:  http, and threads of its own. Each starts with its first client.
// Holds:   a relay stays on one thread. The http thread sees only the plain socket.

#include "http/server/agent_door.hpp"
#include "http/server/tls_relay.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace http {

class TlsThreads {
public:
    // Call it once the plain socket is closed: see TlsRelay::finish().
    using Finish = std::function<coord::Task<void>(std::chrono::milliseconds patience)>;

    // Destroy this object after `http_io`, whose coroutines hold the relays.
    TlsThreads(boost::asio::io_context& http_io, std::size_t threads_max);
    ~TlsThreads();
    TlsThreads(const TlsThreads&) = delete;
    TlsThreads& operator=(const TlsThreads&) = delete;

    // Connects `plain` with the client. Returns an empty function if there are no sockets for that.
    Finish relay(std::shared_ptr<coord::EstablishedTls> client, TlsRelay::Plain& plain);
    // Joins the threads. Call it when the http thread has stopped.
    void stop();

private:
    struct Loop;

    boost::asio::io_context& http_io_;
    const std::size_t threads_max_;
    std::vector<std::unique_ptr<Loop>> loops_;
    std::size_t next_ = 0;
};

}  // namespace http
