#include "coord/raft/peer_greeting.hpp"

#include "coord/base/encoding.hpp"
#include "coord/raft/peer_address.hpp"

#include <boost/asio/error.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace coord {

namespace {

constexpr std::size_t quoted_bytes_max = 300;  // of a peer's text
// A refusal has no code on the wire, so servers of all releases compare these words.
constexpr const char* removed_refusal =
    "it is no longer a member of this cluster; 'roster servers add' adds it again";

namespace errc = boost::system::errc;

HelloFailure failure(PeerRefusal reason, std::string why) { return {reason, std::move(why)}; }

HelloFailure failure_of(const Error& error) {
    if (error == errc::timed_out)
        return failure(PeerRefusal::late, "it did not identify itself in time");
    if (error == errc::bad_message || error == errc::message_size) {
        return failure(PeerRefusal::malformed, "unexpected data: this is not a Roster peer");
    }
    return {{}, error == boost::asio::error::eof ? "it closed the connection" : error.message()};
}

Task<HelloResult> read_hello(std::shared_ptr<PeerStream> stream) {
    const auto frame = co_await stream->read_frame();
    if (!frame) co_return failure_of(frame.error());
    const auto& [type, content] = frame.value();
    if (type == FrameType::refusal)
        co_return HelloFailure{{},
                               "refused by the peer: " +
                                   printable(content.substr(0, quoted_bytes_max)),
                               content.ends_with(removed_refusal)};
    const auto version = type == FrameType::hello ? decode_version(content) : std::nullopt;
    if (version && version != peer_protocol_version) {
        co_return failure(PeerRefusal::version,
                          fmt::format("it uses protocol version {}, but this server uses {}",
                                      *version,
                                      peer_protocol_version));
    }
    auto hello = version ? decode_hello(content) : std::nullopt;
    if (!hello)
        co_return failure(PeerRefusal::malformed, "unexpected data: this is not a Roster peer");
    const auto place = parse_peer_address(hello->address);
    if (!place) co_return failure(PeerRefusal::malformed, "its address is missing or invalid");
    if (!stream->is_certified_for(place->host)) {
        co_return failure(PeerRefusal::certificate,
                          fmt::format("it claims the address {}, but {}",
                                      printable(hello->address.substr(0, quoted_bytes_max)),
                                      stream->has_tls()
                                          ? "its certificate is not valid for that host"
                                          : "connects from another one"));
    }
    if (!stream->proves(hello->id)) {
        co_return failure(PeerRefusal::certificate,
                          "its certificate does not name the member that it claims to be");
    }
    co_return std::move(*hello);
}

}  // namespace

Task<HelloResult> await_hello(std::shared_ptr<PeerStream> stream,
                              std::shared_ptr<PeerStream::Tls> tls) {
    if (tls) {
        const auto error = co_await stream->handshake(tls);
        if (error == errc::timed_out) co_return failure_of(error);
        if (error) co_return failure(PeerRefusal::certificate, "TLS: " + error.message());
    }
    co_return co_await read_hello(stream);
}

Task<HelloResult> exchange_hellos(std::shared_ptr<PeerStream> stream,
                                  std::shared_ptr<PeerStream::Tls> tls,
                                  std::string address,
                                  std::function<Hello()> make_hello,
                                  std::chrono::milliseconds handshake_timeout,
                                  std::string via) {
    const auto place = parse_peer_address(address);
    if (!place) co_return HelloFailure{{}, "invalid address"};
    // Without certificates, the other side identifies this member by its source address.
    const auto self = parse_peer_address(make_hello().address);
    std::string from;
    if (!tls && self) from = self->host;
    if (via.empty()) via = place->host;
    auto error = co_await stream->connect(via, place->port, from);
    if (error == errc::timed_out) co_return HelloFailure{{}, "no response"};
    if (error) co_return HelloFailure{{}, error.message()};
    stream->set_deadline(handshake_timeout);
    if (tls) error = co_await stream->handshake_with(tls, place->host);
    if (error == errc::timed_out) co_return failure_of(error);
    if (error) co_return failure(PeerRefusal::certificate, "TLS: " + error.message());
    std::string out;
    encode_hello(make_hello(), out);
    error = co_await stream->write(out);
    if (error) co_return failure_of(error);
    co_return co_await read_hello(stream);
}

std::string refusal_text(PeerRefusal reason) {
    switch (reason) {
        case PeerRefusal::same_id: return "both have the same member id";
        case PeerRefusal::certificate:
            return "it has not proven to be this member: its certificate must be valid for the "
                   "host that "
                   "'roster servers' shows, unless \"servers\" lists its new address";
        case PeerRefusal::other_cluster: return "it belongs to another cluster";
        case PeerRefusal::removed: return removed_refusal;
        default: return std::string(peer_refusal_names.at(static_cast<std::size_t>(reason)));
    }
}

Task<void> send_refusal(std::shared_ptr<PeerStream> stream, std::string why) {
    std::string frame;
    encode_refusal(why, frame);
    static_cast<void>(co_await stream->write(frame));
}

}  // namespace coord
