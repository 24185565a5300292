#include "agent/base/host/local_socket.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>

namespace {

namespace asio = boost::asio;

TEST(LocalSocket, a_line_is_answered_until_the_connection_closes) {
    const coord::TemporaryDirectory folder;
    const agent::host::LocalSocket to{folder / "socket", std::chrono::milliseconds(100)};
    asio::io_context io;
    const auto exchange = [&] {
        return coord::run_task(io, agent::host::exchange_line(io, to, "hello"));
    };
    EXPECT_NE(exchange().error, "");

    asio::local::stream_protocol::acceptor acceptor(io, to.path);
    EXPECT_NE(exchange().error, "");
    acceptor.accept();

    coord::spawn(io, "server", [&acceptor]() -> coord::Task<void> {
        auto client = co_await acceptor.async_accept(asio::use_awaitable);
        std::string line;
        co_await asio::async_read_until(client, asio::dynamic_buffer(line), '\n', coord::use_tuple);
        co_await asio::async_write(client, asio::buffer("you said " + line), coord::use_tuple);
    });
    EXPECT_EQ(exchange().value, "you said hello\n");
}

}  // namespace
