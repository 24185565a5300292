#include "agent/base/net/tls_client.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/endpoint.hpp"

#include <map>
#include <memory>

namespace agent::net {
namespace {

namespace ssl = boost::asio::ssl;

// Sets the name that is sent to the server, and that its certificate must match. An address cannot
// be sent as a server name (RFC 6066 §3), but a certificate may be for one.
void expect_name(SSL* session, std::string& name) {
    auto* rules = ::SSL_get0_param(session);
    if (is_ip_address(name)) {
        ::X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str());
        return;
    }
    ::SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
    ::X509_VERIFY_PARAM_set1_host(rules, name.c_str(), name.size());
}

using Session = std::unique_ptr<SSL_SESSION, decltype(&::SSL_SESSION_free)>;
using Sessions = std::map<std::string, Session>;  // by server
constexpr std::size_t sessions_max = 100;

// They belong to the connection's context.
Sessions& sessions_of(SSL* connection) {
    const auto end = [](void*, void* kept, CRYPTO_EX_DATA*, int, long, void*) {
        const std::unique_ptr<Sessions> owned(static_cast<Sessions*>(kept));
    };
    static const int place =
        ::CRYPTO_get_ex_new_index(CRYPTO_EX_INDEX_SSL_CTX, 0, nullptr, nullptr, nullptr, end);
    auto* const context = ::SSL_get_SSL_CTX(connection);
    if (::SSL_CTX_get_ex_data(context, place) == nullptr)
        ::SSL_CTX_set_ex_data(context, place, std::make_unique<Sessions>().release());
    return *static_cast<Sessions*>(::SSL_CTX_get_ex_data(context, place));
}

}  // namespace

// OpenSSL spoils a session whose connection ends without a shutdown, so each gets a copy.
void resume_session(SSL* connection, const std::string& server) {
    const auto& sessions = sessions_of(connection);
    const auto found = sessions.find(server);
    if (found == sessions.end()) return;
    const Session copy(::SSL_SESSION_dup(found->second.get()), ::SSL_SESSION_free);
    ::SSL_set_session(connection, copy.get());
}

void keep_session(SSL* connection, const std::string& server) {
    const auto* const session = ::SSL_get0_session(connection);
    if (session == nullptr || ::SSL_SESSION_is_resumable(session) == 0) return;
    auto& sessions = sessions_of(connection);
    if (sessions.size() >= sessions_max) sessions.clear();
    Session copy(::SSL_SESSION_dup(session), ::SSL_SESSION_free);
    if (copy) sessions.insert_or_assign(server, std::move(copy));
}

// This is cheap on Debian: its certificate authorities are in a hashed directory, and only the file
// that is needed is read.
ssl::context client_tls(bool trusts_system) {
    ssl::context tls(ssl::context::tls_client);
    boost::system::error_code ignored;  // Without authorities, no certificate is trusted.
    if (trusts_system) tls.set_default_verify_paths(ignored);
    ::SSL_CTX_set_min_proto_version(tls.native_handle(), TLS1_2_VERSION);
    ::X509_VERIFY_PARAM_set_flags(::SSL_CTX_get0_param(tls.native_handle()),
                                  X509_V_FLAG_PARTIAL_CHAIN);
    return tls;
}

coord::Task<std::string>
handshake(ssl::stream<boost::asio::ip::tcp::socket&>& stream, std::string name, bool skip_verify) {
    expect_name(stream.native_handle(), name);
    boost::system::error_code error;
    stream.set_verify_mode(skip_verify ? ssl::verify_none : ssl::verify_peer, error);
    const auto [failed] =
        co_await stream.async_handshake(ssl::stream_base::client, coord::use_tuple);
    if (!failed) co_return std::string();
    const auto verdict = ::SSL_get_verify_result(stream.native_handle());
    if (verdict == X509_V_OK) co_return "TLS: " + sentence(failed);
    co_return std::string("TLS: the certificate is refused: ") +
        ::X509_verify_cert_error_string(verdict);
}

}  // namespace agent::net
