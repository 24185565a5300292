#pragma once
// TLS on a client's non-blocking socket: the handshake in steps, then reading and writing.
//
// Fed by:  Connection, whenever its socket is ready.
// Thread:  coord. For a follower, a fan-out thread calls write_some(). OpenSSL has one object for
//          both directions, so a mutex guards it after the handshake.
// Holds:   it never blocks and never raises SIGPIPE. It does not own the socket, which must outlive
//          it.
// Fails:   after a failed handshake the client has been sent an alert, if the socket accepted it.

#include "coord/base/result.hpp"
#include "coord/base/tls_peer.hpp"

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <openssl/types.h>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

namespace coord {

enum class TlsFailure : std::uint8_t {
    not_tls,              // the first bytes are not TLS
    cut,                  // the client closed the connection
    unsupported,          // the protocol is too old, or no cipher is shared
    no_certificate,       // the client has none, but one is required
    certificate_refused,  // the client's is expired or not from a trusted authority
    refused_by_client,    // the client does not accept ours
    malformed,            // anything else
    timeout,              // not complete within handshake_timeout
};
inline constexpr std::array<std::string_view, 8> tls_failure_names{"not_tls",
                                                                   "cut",
                                                                   "unsupported",
                                                                   "no_certificate",
                                                                   "certificate_refused",
                                                                   "refused_by_client",
                                                                   "malformed",
                                                                   "timeout"};

class TlsChannel {
public:
    enum class Step : std::uint8_t { done, wants_read, wants_write, failed };

    TlsChannel(SSL_CTX* tls, int socket);
    ~TlsChannel();
    TlsChannel(const TlsChannel&) = delete;
    TlsChannel& operator=(const TlsChannel&) = delete;

    // Continues the handshake until it must wait for the socket.
    Step continue_handshake();
    [[nodiscard]] bool is_established() const { return established_; }
    [[nodiscard]] TlsFailure failure() const { return failure_; }  // valid after Step::failed

    // Like a socket's read_some and write_some; errors include would_block.
    std::size_t read_some(std::span<char> into, Error& error);
    std::size_t write_some(std::string_view bytes, Error& error);
    // Returns true if more can be read without waiting for the socket.
    [[nodiscard]] bool has_unread() const { return has_unread_; }
    // Tells the client that no more data follows.
    void close_notify();

    [[nodiscard]] std::optional<TlsPeer> peer() const { return tls_peer(session_); }
    // Returns the protocol that ALPN has selected, or "".
    [[nodiscard]] std::string_view protocol() const;
    // Releases the session. After that, only the destructor may be called.
    [[nodiscard]] SSL* release() { return std::exchange(session_, nullptr); }

private:
    Error error_of(int result);

    std::mutex mutex_;
    SSL* session_;
    bool established_ = false;
    bool broken_ = false;  // after a fatal error nothing may be sent
    bool has_unread_ = false;
    TlsFailure failure_{};
};

}  // namespace coord
