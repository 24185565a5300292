#include "http/server/tls_sessions.hpp"

#include "tests/http/face.hpp"
#include "tests/support/certificate.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/read.hpp>
#include <boost/asio/ssl.hpp>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>

namespace http {
namespace {

struct Https : testing::Test {
    Https() {
        ::signal(SIGPIPE, SIG_IGN);  // As the agent does.
        options.config.tls_listen = {"127.0.0.1:0"};
        options.config.tls_certificate = folder.path() / "http.crt";
        options.config.tls_key = folder.path() / "http.key";
        std::ofstream(options.config.tls_certificate) << certificate.pem;
        std::ofstream(options.config.tls_key) << certificate.key_pem;
    }

    // Returns the whole response.
    [[nodiscard]] std::string get(Face& face, const std::string& host) const {
        namespace ssl = boost::asio::ssl;
        boost::asio::io_context io;
        ssl::context context(ssl::context::tls_client);
        context.add_certificate_authority(boost::asio::buffer(certificate.pem));
        context.set_verify_mode(ssl::verify_peer);
        ssl::stream<boost::asio::ip::tcp::socket> stream(io, context);
        stream.next_layer().connect(
            {boost::asio::ip::address_v4::loopback(), face.server().ports().back()});
        stream.handshake(ssl::stream_base::client);
        const auto request = "GET /ui/ HTTP/1.1\r\nConnection: close\r\nHost: " + host + "\r\n\r\n";
        boost::asio::write(stream, boost::asio::buffer(request));
        std::string response;
        boost::system::error_code ended;
        boost::asio::read(stream, boost::asio::dynamic_buffer(response), ended);
        return response;
    }

    coord::TemporaryDirectory folder;
    tests::Certificate certificate;
    ServerOptions options;
};

TEST_F(Https, serves_what_the_plain_port_serves_and_checks_the_host_as_well) {
    Face face(options);

    EXPECT_TRUE(get(face, "localhost").ends_with(face.get("/ui/").body));
    EXPECT_TRUE(get(face, "foreign.example").starts_with("HTTP/1.1 403"));
    EXPECT_GT(face.metric("roster_http_tls_certificate_expiry_seconds"), 0);
}

TEST_F(Https, closes_a_connection_without_tls_and_a_silent_one) {
    options.limits.idle = std::chrono::milliseconds(100);
    Face face(options);
    RawClient plain_client(face.server().ports().back());
    RawClient silent_client(face.server().ports().back());

    EXPECT_EQ(plain_client.exchange("GET", "/ui/").status, 0);
    EXPECT_TRUE(face.reaches("roster_http_connections_total", 2));
    EXPECT_TRUE(face.wait_for("roster_http_connections", 0));
}

TEST_F(Https, names_the_file_that_cannot_be_used) {
    EXPECT_EQ(find_tls_fault(options.config), "");
    std::ofstream(options.config.tls_key) << tests::Certificate().key_pem;

    EXPECT_TRUE(find_tls_fault(options.config).starts_with(options.config.tls_key.string()));
    EXPECT_THROW(Face{options}, std::runtime_error);
}

}  // namespace
}  // namespace http
