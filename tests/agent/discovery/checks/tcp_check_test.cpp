#include "agent/discovery/checks/tcp_check.hpp"

#include "agent/base/host/callers.hpp"
#include "tests/support/certificate.hpp"
#include "tests/support/patience.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

namespace {

namespace asio = boost::asio;
namespace ssl = asio::ssl;
using agent::Health;
using asio::ip::tcp;

class TcpCheck : public testing::Test {
protected:
    TcpCheck() : acceptor_(io_, {asio::ip::address_v4::loopback(), 0}) {
        definition_.kind = agent::CheckKind::tcp;
        definition_.tcp = "127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port());
    }

    agent::checks::ProbeResult run() {
        agent::checks::TcpCheck check(io_, definition_);
        std::optional<agent::checks::ProbeResult> result;
        coord::spawn(io_, "test", [&]() -> coord::Task<void> { result = co_await check.run(); });
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        io_.restart();
        while (!result && std::chrono::steady_clock::now() < deadline) {
            io_.run_one_for(std::chrono::milliseconds(100));
        }
        return result.value();
    }

    asio::io_context io_;
    tcp::acceptor acceptor_;
    agent::CheckDefinition definition_;
};

TEST_F(TcpCheck, a_connection_passes) {
    const auto result = run();

    EXPECT_EQ(result.status.health, Health::passing);
    EXPECT_EQ(result.status.output, "TCP connect " + definition_.tcp + ": Success");
}

TEST_F(TcpCheck, it_is_not_taken_for_the_user_of_its_agent) {
    for (const auto source : {agent::Source::api, agent::Source::config}) {
        definition_.source = source;
        std::optional<tcp::socket> served;
        acceptor_.async_accept([&](auto, tcp::socket socket) { served = std::move(socket); });
        run();

        ASSERT_TRUE(served);
        const auto caller = agent::host::find_caller(served->native_handle());

        EXPECT_TRUE(caller.is_nobody);
        EXPECT_FALSE(caller.user);
    }
}

TEST_F(TcpCheck, a_closed_port_is_critical_at_once) {
    acceptor_.close();

    const auto result = run();

    EXPECT_EQ(result.status.health, Health::critical);
    EXPECT_FALSE(result.timed_out);
}

TEST_F(TcpCheck, what_is_no_address_is_critical) {
    definition_.tcp = "nowhere";

    const auto result = run();

    EXPECT_EQ(result.status.health, Health::critical);
    EXPECT_FALSE(result.timed_out);
}

// The server accepts the connection, but does not answer the TLS handshake.
TEST_F(TcpCheck, it_gives_up_at_its_timeout) {
    definition_.tcp_use_tls = true;
    definition_.timeout = std::chrono::milliseconds(50);

    const auto result = run();

    EXPECT_TRUE(result.timed_out);
    EXPECT_EQ(result.status.health, Health::critical);
}

TEST_F(TcpCheck, with_tls_the_handshake_must_succeed) {
    const tests::Certificate certificate;
    ssl::context tls(ssl::context::tls_server);
    tls.use_certificate(asio::buffer(certificate.pem), ssl::context::pem);
    tls.use_private_key(asio::buffer(certificate.key_pem), ssl::context::pem);
    coord::spawn(io_, "server", [&]() -> coord::Task<void> {
        for (;;) {
            auto [error, socket] = co_await acceptor_.async_accept(coord::use_tuple);
            if (error) co_return;
            ssl::stream<tcp::socket> stream(std::move(socket), tls);
            co_await stream.async_handshake(ssl::stream_base::server, coord::use_tuple);
        }
    });
    definition_.tcp_use_tls = true;

    const auto refused = run();
    definition_.tls_skip_verify = true;
    const auto accepted = run();

    EXPECT_EQ(refused.status.health, Health::critical);
    EXPECT_EQ(accepted.status.health, Health::passing);
    acceptor_.close();
    io_.run_for(std::chrono::milliseconds(100));
}

}  // namespace
