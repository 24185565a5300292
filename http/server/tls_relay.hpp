#pragma once
// Passes bytes between a TLS connection and a plain socket.
//
// Fed by:  Server, with clients that the core's TLS port has accepted; core_relay, with
//          connections to the core.
// Thread:  that of its io_context: one of TlsThreads for a client, http for core_relay.
// Holds:   data waits in the sockets' buffers only. If one side stops reading, the relay stops
//          reading from the other, so Connection's time limits also apply to the client.
// Fails:   if either side ends or fails, both end.

#include "coord/base/async.hpp"
#include "coord/base/established_tls.hpp"

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <memory>

namespace http {

class TlsRelay : public std::enable_shared_from_this<TlsRelay> {
public:
    using Plain = boost::asio::local::stream_protocol::socket;

    TlsRelay(boost::asio::io_context& io,
             std::shared_ptr<coord::EstablishedTls> client,
             Plain plain);
    ~TlsRelay();
    TlsRelay(const TlsRelay&) = delete;
    TlsRelay& operator=(const TlsRelay&) = delete;

    // For the client's side of TLS, before start().
    static coord::Task<bool> handshake(std::shared_ptr<TlsRelay> relay);
    void start();
    // The same, if the plain socket was not open yet. Takes over the descriptor.
    void start(int plain);
    // Call it once the other end of the plain socket is closed. Gives the client `patience` to
    // receive the remaining data, then closes its connection.
    coord::Task<void> finish(std::chrono::milliseconds patience);

private:
    using Socket = boost::asio::generic::stream_protocol::socket;

    coord::Task<void> receive();
    coord::Task<void> send();
    template <class Operation>
    coord::Task<std::size_t> complete(Operation operation);

    boost::asio::io_context& io_;
    const std::shared_ptr<coord::EstablishedTls> client_;
    Socket socket_;  // owned by client_; used only to wait for readiness
    Plain plain_;
    boost::asio::steady_timer sent_;  // cancelled when everything is sent
    bool has_sent_ = false;
};

}  // namespace http
