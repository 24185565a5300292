#pragma once
// Moves bytes between a client's socket and its GrpcSession.
//
// Thread:  http.
// Holds:   it never blocks, and has no buffer while it is idle. It reads nothing while the client does
//          not take what was written, so the client cannot make replies pile up.
// Fails:   it closes the socket, and tells its owner.

#include "modules/xds/grpc_session.hpp"

#include <boost/asio/generic/stream_protocol.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace agent::xds {

class Connection : public std::enable_shared_from_this<Connection> {
public:
    using Socket = boost::asio::generic::stream_protocol::socket;

    Connection(Socket socket, std::function<void(Connection&)> on_closed);

    // The client waits until this call. It sets `on_output` of the options.
    void start(GrpcSession::Options options);
    void close();  // It destroys the calls, and does not tell the owner.

private:
    void await_input();
    void read();
    void write_soon();
    void write();
    void fail();

    Socket socket_;
    std::function<void(Connection&)> on_closed_;
    std::optional<GrpcSession> session_;  // none before the start, and after the end
    std::string unsent_;
    bool is_reading_ = false;
    bool is_writing_ = false;
};

}  // namespace agent::xds
