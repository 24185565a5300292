#include "http/server/tls_threads.hpp"

#include <boost/asio/read.hpp>
#include <boost/asio/ssl/context.hpp>
#include <gtest/gtest.h>

#include <array>
#include <csignal>

namespace http {
namespace {

// Https, in tls_sessions_test.cpp, has whole requests.
TEST(TlsThreads, notice_a_client_that_has_left_while_the_http_thread_does_not_run) {
    ::signal(SIGPIPE, SIG_IGN);  // As the agent does.
    boost::asio::ssl::context context(boost::asio::ssl::context::tls_server);
    std::array<int, 2> wire{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, wire.data()), 0);
    auto* session = ::SSL_new(context.native_handle());
    ::SSL_set_fd(session, wire[0]);
    ::SSL_set_accept_state(session);
    boost::asio::io_context io;
    TlsThreads threads(io, 2);
    TlsRelay::Plain plain(io);
    const auto finish = threads.relay(
        std::make_shared<coord::EstablishedTls>(wire[0], session, coord::TlsPeer(), ""), plain);
    ASSERT_TRUE(finish);

    ::close(wire[1]);
    std::array<char, 1> byte{};
    boost::system::error_code ended;
    boost::asio::read(plain, boost::asio::buffer(byte), ended);
    EXPECT_EQ(ended, boost::asio::error::eof);

    plain.close();
    coord::spawn(io, "test", finish(std::chrono::hours(1)));
    EXPECT_GT(io.run(), 0U);
}

}  // namespace
}  // namespace http
