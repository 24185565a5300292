#include "agent/base/net/tls_client.hpp"

#include "tests/support/certificate.hpp"
#include "tests/support/patience.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <unistd.h>

namespace {

using testing::HasSubstr;

namespace asio = boost::asio;
namespace ssl = asio::ssl;
using asio::ip::tcp;

class TlsClient : public testing::Test {
protected:
    TlsClient() : server_tls_(ssl::context::tls_server) {
        server_tls_.use_certificate(asio::buffer(certificate_.pem), ssl::context::pem);
        server_tls_.use_private_key(asio::buffer(certificate_.key_pem), ssl::context::pem);
    }

    // Returns the client's error of a handshake with a server that has the certificate.
    std::string shake(const std::string& name, bool skip_verify) {
        asio::io_context io;
        tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
        std::string said = "never finished";
        coord::spawn(io, "server", [&]() -> coord::Task<void> {
            auto [error, socket] = co_await acceptor.async_accept(coord::use_tuple);
            ssl::stream<tcp::socket> stream(std::move(socket), server_tls_);
            co_await stream.async_handshake(ssl::stream_base::server, coord::use_tuple);
            const auto* shown =
                ::SSL_get_servername(stream.native_handle(), TLSEXT_NAMETYPE_host_name);
            server_name_ = shown == nullptr ? "" : shown;
        });
        coord::spawn(io, "client", [&]() -> coord::Task<void> {
            tcp::socket socket(io);
            co_await socket.async_connect(acceptor.local_endpoint(), coord::use_tuple);
            if (!client_context) client_context = agent::net::client_tls();
            ssl::stream<tcp::socket&> stream(socket, *client_context);
            agent::net::resume_session(stream.native_handle(), name);
            said = co_await agent::net::handshake(stream, name, skip_verify);
            if (!said.empty()) co_return;
            char nothing = 0;  // The ticket comes before the end.
            co_await stream.async_read_some(asio::buffer(&nothing, 1), coord::use_tuple);
            was_resumed = ::SSL_session_reused(stream.native_handle()) == 1;
            agent::net::keep_session(stream.native_handle(), name);
        });
        io.run_for(coord::test_patience);
        return said;
    }

    tests::Certificate certificate_;
    ssl::context server_tls_;
    std::optional<ssl::context> client_context;
    std::string server_name_;
    bool was_resumed = false;
};

TEST_F(TlsClient, a_session_was_resumedwith_the_same_server_only) {
    const auto is_resumed = [this](const char* name) {
        return shake(name, true).empty() && was_resumed;
    };

    EXPECT_FALSE(is_resumed("one.local"));
    EXPECT_TRUE(is_resumed("one.local"));
    EXPECT_TRUE(is_resumed("one.local"));
    EXPECT_FALSE(is_resumed("other.local"));
}

TEST_F(TlsClient, a_certificate_nobody_vouches_for_is_refused) {
    EXPECT_THAT(shake("test.local", false), HasSubstr("self"));
}

TEST_F(TlsClient, without_verification_any_certificate_will_do) {
    EXPECT_EQ(shake("other.local", true), "");
    EXPECT_EQ(server_name_, "other.local");
}

TEST_F(TlsClient, an_address_is_not_told_as_a_server_name) {
    EXPECT_EQ(shake("127.0.0.1", true), "");
    EXPECT_EQ(server_name_, "");
}

TEST_F(TlsClient, the_authorities_can_be_named_in_the_environment) {
    const auto file = std::filesystem::path(testing::TempDir()) /
                      ("tls_client_" + std::to_string(::getpid()) + ".pem");
    std::ofstream(file) << certificate_.pem;
    ::setenv("SSL_CERT_FILE", file.c_str(), 1);

    EXPECT_EQ(shake("test.local", false), "");
    EXPECT_THAT(shake("other.local", false), HasSubstr("hostname mismatch"));

    ::unsetenv("SSL_CERT_FILE");
    std::filesystem::remove(file);
}

}  // namespace
