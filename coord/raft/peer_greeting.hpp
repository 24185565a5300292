#pragma once
// Opens a connection between members: the TLS handshake, then a Hello from each side, or a refusal.
//
// Fed by:  PeerLinks, for each connection that it dials or accepts.
// Thread:  coord.
// Holds:   on success, the peer uses this protocol version, and has a certificate for the host of
//          the address that it claims.

#include "coord/base/async.hpp"
#include "coord/raft/peer_counters.hpp"
#include "coord/raft/peer_stream.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace coord {

// `reason` is set if this side refuses the peer. It is empty if the connection failed or the peer
// refused us.
struct HelloFailure {
    std::optional<PeerRefusal> reason;
    std::string why;
    bool is_removed = false;  // the peer says that this server is no longer a member
};
using HelloResult = std::variant<Hello, HelloFailure>;

// On the accepting side: waits for the peer's Hello. The caller must reply to it.
Task<HelloResult> await_hello(std::shared_ptr<PeerStream> stream,
                              std::shared_ptr<PeerStream::Tls> tls);
// On the dialling side: connects to `address`, sends the first Hello and waits for the peer's.
// The stream's deadline is for connecting. A peer that accepts the connection may be busy or far
// away, so it then gets `handshake_timeout`. The Hello is made anew just before it is sent.
// With `via`, it connects to that IP address instead, and still expects the host of `address`.
Task<HelloResult> exchange_hellos(std::shared_ptr<PeerStream> stream,
                                  std::shared_ptr<PeerStream::Tls> tls,
                                  std::string address,
                                  std::function<Hello()> make_hello,
                                  std::chrono::milliseconds handshake_timeout,
                                  std::string via = {});

// Explains a refusal to the operators of both sides.
std::string refusal_text(PeerRefusal reason);
Task<void> send_refusal(std::shared_ptr<PeerStream> stream, std::string why);

}  // namespace coord
