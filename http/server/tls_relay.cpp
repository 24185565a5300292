#include "http/server/tls_relay.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/write.hpp>

#include <cstddef>
#include <openssl/err.h>
#include <string>
#include <utility>

namespace http {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::size_t piece_bytes = std::size_t{16} << 10U;  // one TLS record

}  // namespace

TlsRelay::TlsRelay(asio::io_context& io, std::shared_ptr<coord::EstablishedTls> client, Plain plain)
    : io_(io),
      client_(std::move(client)),
      socket_(io, asio::generic::stream_protocol(AF_INET, 0), client_->socket),
      plain_(std::move(plain)),
      sent_(io) {}

TlsRelay::~TlsRelay() {
    error_code ignored;
    static_cast<void>(socket_.release(ignored));
}

void TlsRelay::start() {
    coord::spawn(io_, "tls to http", [self = shared_from_this()] { return self->receive(); });
    coord::spawn(io_, "http to tls", [self = shared_from_this()] { return self->send(); });
}

// Retries an OpenSSL operation while it waits for the socket. Returns 0 if it fails, or when the
// client has closed the connection.
template <class Operation>
coord::Task<std::size_t> TlsRelay::complete(Operation operation) {
    for (;;) {
        std::size_t size = 0;
        ::ERR_clear_error();
        const int result = operation(client_->session.get(), size);
        if (result == 1) co_return size;
        const int why = ::SSL_get_error(client_->session.get(), result);
        ::ERR_clear_error();
        if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE) co_return 0;
        const auto wait = why == SSL_ERROR_WANT_READ ? Socket::wait_read : Socket::wait_write;
        const auto [failed] = co_await socket_.async_wait(wait, coord::use_tuple);
        if (failed) co_return 0;
    }
}

void TlsRelay::start(int plain) {
    error_code
        failed;  // The protocol does not matter: all stream sockets are used in the same way.
    plain_.assign(asio::local::stream_protocol(), plain, failed);
    if (failed) ::close(plain);
    start();
}

coord::Task<bool> TlsRelay::handshake(std::shared_ptr<TlsRelay> relay) {
    const auto step = [](SSL* session, std::size_t& done) {
        done = 1;
        return ::SSL_do_handshake(session);
    };
    co_return co_await relay->complete(step) != 0;
}

// Most connections are idle, so a buffer exists only while there is data to pass on.

coord::Task<void> TlsRelay::receive() {
    for (std::string piece;;) {
        const auto read = [&piece](SSL* session, std::size_t& size) {
            piece.resize(piece_bytes);
            const int result = ::SSL_read_ex(session, piece.data(), piece.size(), &size);
            if (result != 1) piece = {};
            return result;
        };
        const auto size = co_await complete(read);
        if (size == 0) break;
        const auto [failed, written] =
            co_await asio::async_write(plain_, asio::buffer(piece, size), coord::use_tuple);
        if (failed) break;
    }
    error_code ignored;
    plain_.shutdown(Plain::shutdown_send, ignored);
}

coord::Task<void> TlsRelay::send() {
    error_code ignored;
    for (;;) {
        co_await plain_.async_wait(Plain::wait_read, coord::use_tuple);
        std::string piece(piece_bytes, '\0');
        const auto [ended, size] =
            co_await plain_.async_read_some(asio::buffer(piece), coord::use_tuple);
        if (ended) break;
        const auto write = [&piece, all = size](SSL* session, std::size_t& sent) {
            return ::SSL_write_ex(session, piece.data(), all, &sent);
        };
        const auto written = co_await complete(write);
        if (written == 0) {
            plain_.close(ignored);
            break;
        }
    }
    ::ERR_clear_error();
    ::SSL_shutdown(client_->session.get());
    ::ERR_clear_error();
    socket_.shutdown(Socket::shutdown_send, ignored);
    has_sent_ = true;
    sent_.cancel();
}

coord::Task<void> TlsRelay::finish(std::chrono::milliseconds patience) {
    sent_.expires_after(patience);
    if (!has_sent_) co_await sent_.async_wait(coord::use_tuple);
    client_->cut();
    error_code ignored;
    plain_.close(ignored);
}

}  // namespace http
