#pragma once
// One connection of a ClientSession to a server. Only the sources of ClientSession include this.
//
// Fed by:  ClientSession::run(), which makes one for each attempt.
// Thread:  the client's.

#include "coord/client/client_session.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <fmt/format.h>

#include <tuple>

namespace coord {

inline constexpr std::chrono::milliseconds reconnect_pause_min{10};
inline constexpr std::chrono::milliseconds reconnect_pause_max{1000};

inline std::string to_text(SessionId id) {
    return fmt::format("0x{:x}", static_cast<std::uint64_t>(id));
}

struct ClientSession::Link {
    Link(boost::asio::io_context& io, std::string name, std::size_t frame_bytes_max)
        : host(std::move(name)), socket(io), in(frame_bytes_max) {}

    // Closes the connection. Pending reads and writes fail.
    void close() {
        Error ignored;
        socket.close(ignored);
    }

    Task<std::tuple<Error, std::size_t>> read_some() {
        const auto space = in.space();
        const auto buffer = boost::asio::buffer(space.data(), space.size());
        return tls ? tls->async_read_some(buffer, use_tuple)
                   : socket.async_read_some(buffer, use_tuple);
    }

    template <class Token>
    auto write(const std::string& bytes, Token&& token) {
        return tls ? boost::asio::async_write(
                         *tls, boost::asio::buffer(bytes), std::forward<Token>(token))
                   : boost::asio::async_write(
                         socket, boost::asio::buffer(bytes), std::forward<Token>(token));
    }

    const std::string host;
    boost::asio::ip::tcp::socket socket;
    std::optional<boost::asio::ssl::stream<boost::asio::ip::tcp::socket&>> tls;  // over `socket`
    ReplyBuffer in;
    std::string out;      // frames of this turn of the event loop
    std::string writing;  // being written; empty if no write is in flight
    bool flush_posted = false;
    int unanswered_knocks = 0;  // in a row
};

}  // namespace coord
