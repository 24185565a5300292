#include "agent/cluster/authority/certificate_client.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/freed.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/base/tls_peer.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <boost/endian/conversion.hpp>

#include <array>
#include <memory>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <utility>

namespace agent::authority {
namespace {

namespace asio = boost::asio;
namespace ssl = asio::ssl;
using asio::ip::tcp;

constexpr std::chrono::seconds patience{10};
constexpr std::size_t answer_bytes_max = std::size_t{64} << 10U;

// Returns the authority with this key from the certificates that the server sent; null if none has
// it.
X509* find_authority(const STACK_OF(X509) * sent, const std::string& key) {
    for (int i = 0; i < sk_X509_num(sent); ++i) {
        auto* const one = sk_X509_value(sent, i);
        if (!key.empty() && coord::fingerprint(::X509_get0_pubkey(one)).starts_with(key))
            return one;
    }
    return nullptr;
}

// Replaces OpenSSL's verification: trusts the authority with this key, and ignores dates.
int verify(X509_STORE_CTX* shown, void* key) {
    const auto* const sent = ::X509_STORE_CTX_get0_untrusted(shown);
    auto* const authority = find_authority(sent, *static_cast<const std::string*>(key));
    ::X509_STORE_CTX_set_error(shown, X509_V_ERR_CERT_UNTRUSTED);
    if (authority == nullptr) return 0;
    const std::unique_ptr<X509_STORE, coord::Freed<::X509_STORE_free>> trusted(::X509_STORE_new());
    const std::unique_ptr<X509_STORE_CTX, coord::Freed<::X509_STORE_CTX_free>> judge(
        ::X509_STORE_CTX_new());
    ::X509_STORE_add_cert(trusted.get(), authority);
    auto* const leaf = ::X509_STORE_CTX_get0_cert(shown);
    // The server may only have sent the new authority's certificate that the former one signed.
    ::X509_STORE_CTX_init(judge.get(), trusted.get(), leaf, ::X509_STORE_CTX_get0_untrusted(shown));
    ::X509_STORE_CTX_set_flags(judge.get(), X509_V_FLAG_NO_CHECK_TIME | X509_V_FLAG_PARTIAL_CHAIN);
    ::X509_STORE_CTX_set_purpose(judge.get(), X509_PURPOSE_SSL_SERVER);
    const bool is_good = ::X509_verify_cert(judge.get()) == 1;
    ::X509_STORE_CTX_set_error(shown,
                               is_good ? X509_V_OK : ::X509_STORE_CTX_get_error(judge.get()));
    return is_good ? 1 : 0;
}

// Everything that the exchange uses: it may outlive the caller's timeout.
struct Exchange {
    Exchange(asio::io_context& io, std::string its_server, std::string its_authority)
        : server(std::move(its_server)),
          authority(std::move(its_authority)),
          context(ssl::context::tls_client),
          socket(io),
          stream(socket, prepare(context, authority)) {}

    static ssl::context& prepare(ssl::context& context, std::string& authority) {
        auto* const tls = context.native_handle();
        ::SSL_CTX_set_min_proto_version(tls, TLS1_3_VERSION);
        ::SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, nullptr);
        ::SSL_CTX_set_cert_verify_callback(tls, verify, &authority);
        std::string protocols(1, static_cast<char>(coord::join_protocol.size()));
        protocols += coord::join_protocol;
        ::SSL_CTX_set_alpn_protos(tls,
                                  reinterpret_cast<const unsigned char*>(protocols.data()),
                                  static_cast<unsigned>(protocols.size()));
        return context;
    }

    const std::string server;
    std::string authority;
    ssl::context context;
    tcp::socket socket;
    ssl::stream<tcp::socket&> stream;
};

coord::Task<JoinAnswer> exchange(std::shared_ptr<Exchange> with, JoinRequest request) {
    const auto place = net::parse_host_port(with->server);
    const tcp::endpoint endpoint(asio::ip::make_address(place->host), place->port);
    const auto [unreached] = co_await with->socket.async_connect(endpoint, coord::use_tuple);
    if (unreached) {
        co_return refuse_host("cannot reach the cluster at " + with->server + ": " +
                              unreached.message() + "; check that TCP port " +
                              std::to_string(place->port) + " is open between the hosts");
    }
    const auto [unsafe] =
        co_await with->stream.async_handshake(ssl::stream_base::client, coord::use_tuple);
    if (unsafe) {
        co_return refuse_host(with->server +
                              " is not a server of the expected cluster: nothing was sent (" +
                              unsafe.message() + ")");
    }
    const auto body = encode(request);
    std::array<char, 4> length{};
    boost::endian::store_big_u32(reinterpret_cast<unsigned char*>(length.data()),
                                 static_cast<std::uint32_t>(body.size()));
    const auto frame = std::string(length.begin(), length.end()) + body;
    const auto [unsent, sent] =
        co_await asio::async_write(with->stream, asio::buffer(frame), coord::use_tuple);
    const auto [unheard, heard] =
        co_await asio::async_read(with->stream, asio::buffer(length), coord::use_tuple);
    if (unsent || unheard) {
        co_return refuse_host(with->server +
                              " has closed the connection without an answer: try again");
    }
    const auto size =
        boost::endian::load_big_u32(reinterpret_cast<const unsigned char*>(length.data()));
    if (size > answer_bytes_max)
        co_return refuse_host("the answer of " + with->server + " is too long");
    std::string text(size, '\0');
    const auto [cut, read] =
        co_await asio::async_read(with->stream, asio::buffer(text), coord::use_tuple);
    if (cut) co_return refuse_host(with->server + " has closed the connection: try again");
    auto answer = decode_join_answer(text);
    if (!answer.value)
        co_return refuse_host("the answer of " + with->server + " is malformed: " + answer.error);
    co_return std::move(*answer.value);
}

}  // namespace

coord::Task<JoinAnswer> request_certificate(asio::io_context& io,
                                            std::string server,
                                            std::string authority,
                                            JoinRequest request) {
    const auto with = std::make_shared<Exchange>(io, std::move(server), std::move(authority));
    auto answer =
        co_await net::within(io, patience, "certificate", exchange(with, std::move(request)));
    if (answer) co_return std::move(*answer);
    coord::Error ignored;
    with->socket.close(ignored);
    co_return refuse_host("no answer from the cluster at " + with->server + " within 10 seconds");
}

}  // namespace agent::authority
