#pragma once
// A connection to another member: TCP with or without TLS, and with a deadline.
//
// Fed by:  PeerLinks, which dials and accepts.
// Read by: PeerLink, PeerLinks and the snapshot transfer, each in its coroutine.
// Thread:  coord.
// Holds:   there is at most one read and one write at a time. After close(), every operation fails.
// Fails:   with Asio's error, or std::errc::timed_out after the deadline.

#include "coord/base/async.hpp"
#include "coord/base/result.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/raft/peer_frame.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace coord {

class PeerStream : public std::enable_shared_from_this<PeerStream> {
public:
    using Socket = boost::asio::ip::tcp::socket;
    using Tls = boost::asio::ssl::context;

    // For a new connection, and for an accepted socket. The peer must acknowledge sent data within
    // `user_timeout`.
    PeerStream(boost::asio::io_context& io, std::chrono::milliseconds user_timeout);
    PeerStream(Socket socket, std::chrono::milliseconds user_timeout);

    // Uses the source address `from` if this machine has it, so that the other side can check it.
    Task<Error> connect(std::string host, std::string port, std::string from = {});
    // TLS handshakes: as the client, which expects a certificate for `name`, and as the server.
    Task<Error> handshake_with(std::shared_ptr<Tls> tls, std::string name);
    Task<Error> handshake(std::shared_ptr<Tls> tls);
    // Reads the next frame. Its content is valid until the next call.
    Task<Result<Frame>> read_frame();
    Task<Error> write(std::string_view bytes);
    void close();

    // Closes the connection after this time, unless the deadline is changed or cleared before.
    void set_deadline(std::chrono::milliseconds after);
    void clear_deadline();
    [[nodiscard]] bool timed_out() const { return timed_out_; }

    // Sets the limit for a frame's content. Initially, it is that for a Hello.
    void set_content_bytes_max(std::size_t bytes) { buffer_.set_content_bytes_max(bytes); }
    // Returns true if the peer's certificate is valid for this host. Without TLS, comes_from()
    // decides.
    [[nodiscard]] bool is_certified_for(const std::string& host);
    // Returns false for an accepted connection without TLS from another address. Host names are not
    // checked.
    [[nodiscard]] bool comes_from(const std::string& host) const;
    // From now on, is_certified_for() accepts any address without TLS.
    void trust_source() { trusts_source_ = true; }
    // From now on, proves() requires a server's certificate that names the member, and that
    // `accepts` returns true, unless it is empty.
    void expect_member(std::function<bool(const TlsPeer&)> accepts) {
        names_members_ = true;
        accepts_ = std::move(accepts);
    }
    [[nodiscard]] bool proves(MemberId id);
    [[nodiscard]] bool has_tls() const { return tls_.has_value(); }
    [[nodiscard]] int descriptor() { return socket_.native_handle(); }  // -1 after close()
    [[nodiscard]] bool is_open() const { return socket_.is_open(); }
    [[nodiscard]] std::string remote_address() const;  // without the port
    [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }

private:
    Task<Error> run_handshake(std::shared_ptr<Tls> tls, bool dialled, std::string name);
    void open_for(const boost::asio::ip::tcp::endpoint& place, const std::string& from);
    void set_socket_options();
    [[nodiscard]] Error outcome(const Error& error) const;

    Socket socket_;
    std::optional<boost::asio::ssl::stream<Socket&>> tls_;
    boost::asio::steady_timer deadline_;
    FrameBuffer buffer_{hello_bytes_max};
    const std::chrono::milliseconds user_timeout_;
    const bool accepted_;
    std::uint64_t bytes_read_ = 0;
    std::uint64_t deadlines_ = 0;  // identifies the current deadline
    bool timed_out_ = false;
    bool names_members_ = false;
    bool trusts_source_ = false;
    std::function<bool(const TlsPeer&)> accepts_;
};

}  // namespace coord
