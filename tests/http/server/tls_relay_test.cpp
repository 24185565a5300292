#include "http/server/tls_relay.hpp"

#include "coord/base/tls_context.hpp"
#include "tests/support/authority.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>

#include <array>
#include <csignal>
#include <fcntl.h>
#include <functional>
#include <future>
#include <memory>
#include <string>

namespace http {
namespace {

namespace asio = boost::asio;
using Session = std::unique_ptr<SSL, coord::Freed<::SSL_free>>;

struct TlsRelayTest : testing::Test {
    TlsRelayTest() {
        ::signal(SIGPIPE, SIG_IGN);  // As the agent does.
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, wire.data()), 0);
        asio::local::connect_pair(near, far);
        ::SSL_set_fd(client.get(), wire[1]);
    }
    ~TlsRelayTest() override {
        ::shutdown(wire[1], SHUT_RDWR);
        if (heard.valid()) heard.wait();
        ::close(wire[1]);
    }

    // Completes the TLS handshake with the client, which then runs `speak` on its own thread.
    std::shared_ptr<TlsRelay> connect(std::function<std::string()> speak) {
        heard = std::async(std::launch::async, [this, speak = std::move(speak)] {
            return ::SSL_connect(client.get()) == 1 ? speak() : "no TLS";
        });
        Session session(::SSL_new(tls.current()->native_handle()));
        ::SSL_set_fd(session.get(), wire[0]);
        EXPECT_EQ(::SSL_accept(session.get()), 1);
        ::fcntl(wire[0], F_SETFL, O_NONBLOCK);
        established = std::make_shared<coord::EstablishedTls>(
            wire[0], session.release(), coord::TlsPeer(), "10.0.0.1");
        auto relay = std::make_shared<TlsRelay>(io, established, std::move(far));
        relay->start();
        return relay;
    }
    std::string read_all() {
        std::string all;
        std::array<char, 1000> piece{};
        for (int size = 0; (size = ::SSL_read(client.get(), piece.data(), piece.size())) > 0;)
            all.append(piece.data(), static_cast<std::size_t>(size));
        return all;
    }
    bool is_over() { return heard.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }

    const coord::TemporaryDirectory directory;
    const tests::Issued issued = tests::Authority().issue();
    std::shared_ptr<coord::EstablishedTls> established;
    asio::io_context io;
    const coord::TlsContext tls{io,
                                "test",
                                coord::TlsRole::server,
                                {.certificate = tests::write_file(directory / "pem", issued.pem),
                                 .key = tests::write_file(directory / "key", issued.key_pem),
                                 .authorities = {}}};
    asio::ssl::context plain_client{asio::ssl::context::tls_client};
    const Session client{::SSL_new(plain_client.native_handle())};
    std::array<int, 2> wire{};
    TlsRelay::Plain near{io};
    TlsRelay::Plain far{io};
    std::future<std::string> heard;
};

TEST_F(TlsRelayTest, passes_bytes_both_ways_until_the_reply_is_over) {
    const std::string reply(300'000, 'x');
    const auto relay = connect([this] {
        ::SSL_write(client.get(), "hello", 5);
        return read_all();
    });

    std::string said(5, '\0');
    asio::async_read(near, asio::buffer(said), [&](auto, auto) {
        asio::async_write(near, asio::buffer(reply), [&](auto, auto) {
            near.close();
            coord::spawn(io, "finish", relay->finish(std::chrono::minutes(1)));
        });
    });
    EXPECT_TRUE(coord::run_until(io, [&] { return is_over(); }));

    EXPECT_EQ(said, "hello");
    EXPECT_EQ(heard.get(), reply);
    EXPECT_EQ(::SSL_get_shutdown(client.get()), SSL_RECEIVED_SHUTDOWN);  // A clean shutdown.
}

TEST_F(TlsRelayTest, does_not_wait_for_a_client_that_does_not_read) {
    std::promise<void> over;
    const auto relay = connect([this, ended = over.get_future().share()] {
        ended.wait();
        return read_all();
    });
    const std::string reply(10'000'000, 'x');
    bool is_stuck = true;
    asio::async_write(near, asio::buffer(reply), [&](auto, auto) { is_stuck = false; });
    io.run_for(std::chrono::milliseconds(50));
    ASSERT_TRUE(is_stuck);

    near.close();
    bool is_finished = false;
    coord::spawn(io, "finish", [&]() -> coord::Task<void> {
        co_await relay->finish(std::chrono::milliseconds(1));
        is_finished = true;
    });
    EXPECT_TRUE(coord::run_until(io, [&] { return is_finished; }));

    over.set_value();
    EXPECT_LT(heard.get().size(), reply.size());
}

TEST_F(TlsRelayTest, ends_the_plain_side_when_the_connection_is_cut) {
    const auto relay = connect([this] { return read_all(); });

    established->cut();

    char byte = 0;
    bool has_ended = false;
    near.async_read_some(asio::buffer(&byte, 1),
                         [&](auto failed, auto) { has_ended = failed == asio::error::eof; });
    EXPECT_TRUE(coord::run_until(io, [&] { return has_ended; }));
}

}  // namespace
}  // namespace http
