#include "agent/base/net/http_client.hpp"

#include "coord/base/async.hpp"
#include "tests/support/certificate.hpp"
#include "tests/support/patience.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/streambuf.hpp>
#include <boost/asio/write.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <unistd.h>
#include <vector>

namespace {

using testing::HasSubstr;

namespace asio = boost::asio;
namespace ssl = asio::ssl;
using asio::ip::tcp;

// Answers each request with what `answer` says, and keeps the requests.
class HttpClient : public testing::Test {
protected:
    using Answer = std::function<std::string(const std::string& request)>;

    std::string serve(Answer answer) {
        answer_ = std::move(answer);
        acceptor_.emplace(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
        coord::spawn(io_, "test server", accept());
        return "127.0.0.1:" + std::to_string(acceptor_->local_endpoint().port());
    }

    template <class Stream>
    coord::Task<void> converse(Stream& stream) {
        asio::streambuf buffer;
        auto [error, size] =
            co_await asio::async_read_until(stream, buffer, "\r\n\r\n", coord::use_tuple);
        if (error) co_return;
        requests_.emplace_back(asio::buffers_begin(buffer.data()),
                               asio::buffers_end(buffer.data()));
        const auto reply = answer_(requests_.back());
        co_await asio::async_write(stream, asio::buffer(reply), coord::use_tuple);
    }

    coord::Task<void> accept() {
        for (;;) {
            auto [error, socket] = co_await acceptor_->async_accept(coord::use_tuple);
            if (error) co_return;
            if (silent_) {
                held_.push_back(std::move(socket));
            } else if (tls_) {
                ssl::stream<tcp::socket> stream(std::move(socket), *tls_);
                auto [failed] =
                    co_await stream.async_handshake(ssl::stream_base::server, coord::use_tuple);
                if (!failed) co_await converse(stream);
                if (!failed) co_await stream.async_shutdown(coord::use_tuple);
            } else {
                co_await converse(socket);
            }
        }
    }

    void use_tls() {
        tls_.emplace(ssl::context::tls_server);
        tls_->use_certificate(asio::buffer(certificate_.pem), ssl::context::pem);
        tls_->use_private_key(asio::buffer(certificate_.key_pem), ssl::context::pem);
    }

    std::variant<agent::net::HttpReply, agent::net::HttpFailure>
    fetch(agent::net::HttpRequest request) {
        std::optional<std::variant<agent::net::HttpReply, agent::net::HttpFailure>> result;
        io_.restart();
        coord::spawn(io_, "test", [&]() -> coord::Task<void> {
            result = co_await agent::net::fetch(io_, request);
        });
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        while (!result && std::chrono::steady_clock::now() < deadline)
            io_.run_one_for(std::chrono::milliseconds(100));
        return result.value();
    }

    agent::net::HttpReply reply(agent::net::HttpRequest request) {
        auto result = fetch(std::move(request));
        if (const auto* failure = std::get_if<agent::net::HttpFailure>(&result)) {
            ADD_FAILURE() << failure->message;
            return {};
        }
        return std::get<agent::net::HttpReply>(result);
    }

    std::string failure(agent::net::HttpRequest request) {
        auto result = fetch(std::move(request));
        const auto* failed = std::get_if<agent::net::HttpFailure>(&result);
        return failed != nullptr ? failed->message : "no failure";
    }

    static agent::net::HttpRequest get(const std::string& url) {
        agent::net::HttpRequest request;
        request.url = url;
        request.timeout = std::chrono::seconds(5);
        return request;
    }

    asio::io_context io_;
    Answer answer_;
    std::optional<tcp::acceptor> acceptor_;
    tests::Certificate certificate_;
    std::optional<ssl::context> tls_;
    bool silent_ = false;
    std::vector<tcp::socket> held_;
    std::vector<std::string> requests_;
};

TEST_F(HttpClient, gives_up_on_a_silent_server_before_its_timeout) {
    silent_ = true;
    auto request = get("http://" + serve({}));
    request.timeout = std::chrono::hours(1);
    request.silence_max = std::chrono::milliseconds(20);

    EXPECT_TRUE(std::get<agent::net::HttpFailure>(fetch(request)).timed_out);
}

TEST_F(HttpClient, a_request_is_sent_and_its_reply_is_read) {
    const auto host = serve(
        [](const auto&) { return "HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 5\r\n\r\nhello"; });

    auto request = get("http://" + host + "/path?q=1");
    request.method = "PUT";
    request.header = {{"X-Many", "1"}, {"X-Many", "2"}, {"Host", "other"}};
    request.body = "data";
    const auto got = reply(request);

    EXPECT_EQ(got.status, 200);
    EXPECT_EQ(got.reason, "OK");
    EXPECT_EQ(got.body, "hello");
    EXPECT_EQ(got.find("x-a"), "b");
    EXPECT_EQ(got.find("x-b"), "");
    EXPECT_FALSE(got.truncated);
    ASSERT_EQ(requests_.size(), 1U);
    EXPECT_TRUE(requests_[0].starts_with("PUT /path?q=1 HTTP/1.1\r\n")) << requests_[0];
    EXPECT_NE(requests_[0].find("X-Many: 1\r\nX-Many: 2\r\n"), std::string::npos);
    EXPECT_NE(requests_[0].find("Host: other\r\n"), std::string::npos);
    EXPECT_NE(requests_[0].find("Content-Length: 4\r\n"), std::string::npos);
}

TEST_F(HttpClient, a_refusal_is_read_although_the_server_has_not_taken_the_whole_body) {
    const auto host =
        serve([](const auto&) { return "HTTP/1.1 413 No\r\nContent-Length: 0\r\n\r\n"; });
    auto request = get("http://" + host);
    request.method = "PUT";
    request.body.resize(std::size_t{32} << 20U);  // more than the sockets can buffer

    EXPECT_EQ(reply(request).status, 413);
}

TEST_F(HttpClient, credentials_in_the_url_become_a_header) {
    const auto host =
        serve([](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"; });

    reply(get("http://me:secret@" + host + "/"));

    EXPECT_NE(requests_.at(0).find("Authorization: Basic bWU6c2VjcmV0\r\n"), std::string::npos);
}

TEST_F(HttpClient, chunks_and_a_body_that_ends_with_the_connection_are_read) {
    bool chunked = true;
    const auto host = serve([&](const auto&) {
        return chunked
                   ? "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"
                   : "HTTP/1.1 200 OK\r\n\r\nabc";
    });

    EXPECT_EQ(reply(get("http://" + host)).body, "abc");
    chunked = false;
    EXPECT_EQ(reply(get("http://" + host)).body, "abc");
}

TEST_F(HttpClient, a_body_is_cut_at_its_limit) {
    const std::string big(100'000, 'x');
    const auto host = serve(
        [&](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + big; });

    auto request = get("http://" + host);
    request.body_bytes_max = 20'000;
    const auto cut = reply(request);
    request.body_bytes_max = 100'000;
    const auto whole = reply(request);

    EXPECT_EQ(cut.body.size(), 20'000U);
    EXPECT_TRUE(cut.truncated);
    EXPECT_EQ(whole.body, big);
    EXPECT_FALSE(whole.truncated);
}

TEST_F(HttpClient, interim_replies_and_the_missing_body_of_a_head_are_understood) {
    const auto host = serve([](const auto& request) -> std::string {
        if (request.starts_with("HEAD")) return "HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n";
        return "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n";
    });

    auto request = get("http://" + host);
    EXPECT_EQ(reply(request).status, 204);
    request.method = "HEAD";
    EXPECT_EQ(reply(request).body, "");
}

TEST_F(HttpClient, redirects_are_followed_when_asked_for) {
    const auto host = serve([](const auto& request) -> std::string {
        if (request.starts_with("GET /end "))
            return "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nend";
        if (request.starts_with("GET /loop "))
            return "HTTP/1.1 302 Found\r\nLocation: /loop\r\n\r\n";
        return "HTTP/1.1 302 Found\r\nLocation: end\r\nContent-Length: 0\r\n\r\n";
    });

    auto request = get("http://" + host + "/start");
    request.method = "POST";
    EXPECT_EQ(reply(request).status, 302);
    request.follow_redirects = true;
    EXPECT_EQ(reply(request).body, "end");
    request.method = "GET";
    request.url = "http://" + host + "/loop";
    EXPECT_EQ(failure(request), "more than 5 redirects");
}

TEST_F(HttpClient, no_redirect_leads_to_a_unix_socket_or_past_the_reach) {
    std::string location;
    const auto host = serve([&](const auto&) {
        return "HTTP/1.1 307 Temporary Redirect\r\nLocation: " + location +
               "\r\nContent-Length: 0\r\n\r\n";
    });
    auto request = get("http://" + host);
    request.follow_redirects = true;
    request.reach = agent::net::Reach::outsiders;

    location = "unix:///var/run/docker.sock:/containers/json";
    EXPECT_EQ(reply(request).status, 307);
    location = "http://[fe80::1]/";  // Without an interface, nothing is sent to it.
    EXPECT_NE(failure(request).find("this host's files"), std::string::npos);
}

TEST_F(HttpClient, what_cannot_be_sent_is_a_failure) {
    const auto host = serve([](const auto&) { return "HTTP/1.1 204 None\r\n\r\n"; });
    auto request = get("http://" + host);
    request.header = {{"X", std::string(70'000, 'x')}};

    EXPECT_NE(failure(request), "no failure");
}

TEST_F(HttpClient, the_whole_exchange_ends_in_time) {
    silent_ = true;
    const auto host = serve({});

    auto request = get("http://" + host);
    request.timeout = std::chrono::milliseconds(50);
    const auto result = fetch(request);

    const auto& failed = std::get<agent::net::HttpFailure>(result);
    EXPECT_TRUE(failed.timed_out);
}

TEST_F(HttpClient, what_is_no_complete_response_is_a_failure) {
    std::string answer;
    const auto host = serve([&](const auto&) { return answer; });

    EXPECT_NE(failure(get("http://" + host)), "no failure");
    answer = "SSH-2.0-OpenSSH_9.2\r\n\r\n";
    EXPECT_NE(failure(get("http://" + host)), "no failure");
    answer = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc";
    EXPECT_NE(failure(get("http://" + host)), "no failure");
    answer = "HTTP/1.1 200 OK\r\nX: " + std::string(70'000, 'x') + "\r\n\r\n";
    EXPECT_THAT(failure(get("http://" + host)), HasSubstr("64 KiB"));
    EXPECT_THAT(failure(get("web")), HasSubstr("web"));
    acceptor_->close();
    const auto refused = fetch(get("http://" + host));
    EXPECT_TRUE(std::get<agent::net::HttpFailure>(refused).unreachable);
}

TEST_F(HttpClient, a_certificate_must_be_trusted_and_for_the_name) {
    use_tls();
    const auto host =
        serve([](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"; });
    const auto file =
        std::filesystem::path(testing::TempDir()) / ("ca_" + std::to_string(::getpid()) + ".pem");

    auto request = get("https://" + host + "/");
    request.tls_server_name = "test.local";
    EXPECT_THAT(failure(request), HasSubstr("self"));
    std::FILE* out = std::fopen(file.c_str(), "w");
    std::fputs(certificate_.pem.c_str(), out);
    std::fclose(out);
    ::setenv("SSL_CERT_FILE", file.c_str(), 1);
    EXPECT_EQ(reply(request).body, "ok");
    request.tls_server_name = "other.local";
    EXPECT_THAT(failure(request), HasSubstr("hostname mismatch"));
    request.tls_server_name = "";
    EXPECT_THAT(failure(request), HasSubstr("IP address mismatch"));
    ::unsetenv("SSL_CERT_FILE");
    std::filesystem::remove(file);

    request.tls_skip_verify = true;
    EXPECT_EQ(reply(request).body, "ok");
}

TEST_F(HttpClient, a_unix_socket_is_reached_by_its_path) {
    const auto path = std::filesystem::path(testing::TempDir()) /
                      ("http_client_" + std::to_string(::getpid()) + ".sock");
    asio::local::stream_protocol::acceptor acceptor(
        io_, asio::local::stream_protocol::endpoint(path.string()));
    answer_ = [](const auto&) { return "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"; };
    coord::spawn(io_, "test server", [&]() -> coord::Task<void> {
        auto [error, socket] = co_await acceptor.async_accept(coord::use_tuple);
        if (!error) co_await converse(socket);
    });

    EXPECT_EQ(reply(get("unix:" + path.string() + ":/v1/x")).body, "ok");
    EXPECT_TRUE(requests_.at(0).starts_with("GET /v1/x HTTP/1.1\r\n"));
    EXPECT_NE(failure(get("unix:/nowhere.sock:/")), "no failure");
    EXPECT_THAT(failure(get("unix:/" + std::string(150, 'a'))), HasSubstr("107"));
    auto outsider = get("unix:" + path.string() + ":/v1/x");
    outsider.reach = agent::net::Reach::outsiders;
    EXPECT_EQ(failure(outsider), "unix sockets are only for checks in this host's files");
    std::filesystem::remove(path);
}

}  // namespace
