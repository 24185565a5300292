#include "agent/base/host/local_socket.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <memory>
#include <tuple>
#include <utility>

namespace agent::host {
namespace {

namespace asio = boost::asio;

constexpr std::size_t reply_bytes_max = std::size_t{64} << 20U;

}  // namespace

coord::Task<Parsed<std::string>>
exchange_line(asio::io_context& io, LocalSocket to, std::string line) {
    const auto socket = std::make_shared<asio::local::stream_protocol::socket>(io);
    asio::steady_timer deadline(io, to.patience);
    deadline.async_wait([socket](const auto& cancelled) {
        if (!cancelled) socket->close();
    });
    std::string reply;
    const asio::local::stream_protocol::endpoint endpoint(to.path);
    auto [error] = co_await socket->async_connect(endpoint, coord::use_tuple);
    if (!error) {
        line += '\n';
        std::tie(error, std::ignore) =
            co_await asio::async_write(*socket, asio::buffer(line), coord::use_tuple);
    }
    if (!error) {
        std::tie(error, std::ignore) = co_await asio::async_read(
            *socket, asio::dynamic_buffer(reply, reply_bytes_max), coord::use_tuple);
    }
    if (error == asio::error::eof) co_return Parsed<std::string>{std::move(reply), {}};
    if (!socket->is_open()) co_return Parsed<std::string>{{}, "no reply in time"};
    co_return Parsed<std::string>{{}, error ? error.message() : "its reply exceeds 64 MiB"};
}

}  // namespace agent::host
