#include "http/server/tls_sessions.hpp"

#include <boost/asio/ssl/context.hpp>

#include <stdexcept>

namespace http {

TlsSessions::TlsSessions(boost::asio::io_context& io, const agent::config::HttpConfig& config)
    : context_(io,
               "https",
               coord::TlsRole::server,
               {.certificate = config.tls_certificate, .key = config.tls_key, .authorities = {}}) {}

std::shared_ptr<coord::EstablishedTls>
TlsSessions::begin(boost::asio::generic::stream_protocol::socket socket) const {
    std::unique_ptr<SSL, coord::Freed<::SSL_free>> session(
        ::SSL_new(context_.current()->native_handle()));
    boost::system::error_code failed;
    socket.native_non_blocking(true, failed);
    if (failed || !session || ::SSL_set_fd(session.get(), socket.native_handle()) != 1)
        return nullptr;
    ::SSL_set_accept_state(session.get());
    const int descriptor = socket.release(failed);
    if (failed) return nullptr;
    return std::make_shared<coord::EstablishedTls>(
        descriptor, session.release(), coord::TlsPeer(), "");
}

std::string find_tls_fault(const agent::config::HttpConfig& config) {
    if (config.tls_listen.empty()) return {};
    try {
        boost::asio::io_context io;
        const TlsSessions sessions(io, config);
    } catch (const std::runtime_error& fault) {
        return fault.what();
    }
    return {};
}

}  // namespace http
