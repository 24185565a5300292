#include "agent/cluster/authority/certificate_client.hpp"

#include "agent/base/net/connect.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/within.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/join_frame.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/freed.hpp"
#include "coord/base/result.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/base/tls_peer.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

namespace asio = boost::asio;
namespace ssl = asio::ssl;
using asio::ip::tcp;

constexpr std::chrono::seconds patience{10};
constexpr std::chrono::seconds connect_patience{4};  // enough for a third SYN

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

    [[nodiscard]] bool checks_certificate() const {
        return proofs.secret.empty() || !authority.empty();
    }

    const std::string server;
    std::string authority;
    ssl::context context;
    tcp::socket socket;
    ssl::stream<tcp::socket&> stream;
    Proofs proofs;
    bool is_connecting = true;
    bool is_late = false;  // the caller has gone, perhaps while the name was looked up
};

coord::Task<JoinAnswer> converse(std::shared_ptr<Exchange> with, JoinRequest request) {
    const auto& secret = with->proofs.secret;
    const auto* const shown = ::SSL_get0_peer_certificate(with->stream.native_handle());
    const auto key = shown != nullptr ? coord::fingerprint(::X509_get0_pubkey(shown)) : "";
    if (!secret.empty()) request.proof = prove_request(secret, key, request);
    co_await write_join_frame(with->stream, encode(request));
    const auto text = co_await read_join_frame(with->stream);
    if (!text)
        co_return defer_host(with->server +
                             " has closed the connection without an answer: try again");
    auto read = decode_join_answer(*text);
    if (!read.value)
        co_return refuse_host("the answer of " + with->server + " is malformed: " + read.error);
    auto& answer = *read.value;
    if (with->checks_certificate()) co_return std::move(answer);
    const auto& signer = with->proofs.signer;
    const bool is_proven =
        !key.empty() && (signer.empty() ? is_same_proof(answer.proof, prove_server(secret, key))
                                        : is_signed_by(signer, key, answer.proof));
    if (!is_proven) answer.founder_id.clear();
    constexpr std::size_t quoted_max = 1000;
    if (!answer.refusal.empty())
        answer.refusal =
            with->server + " says: " + coord::printable(answer.refusal.substr(0, quoted_max));
    else if (!is_proven)
        answer = refuse_host(with->server + " does not know the cluster's secret");
    co_return std::move(answer);
}

coord::Task<JoinAnswer> exchange(std::shared_ptr<Exchange> with, JoinRequest request) {
    const auto place = net::parse_host_port(with->server).value_or(net::HostPort());
    // An address of a name may be that of a dead server, and the next one should get its turn.
    asio::steady_timer limit(with->socket.get_executor(), connect_patience);
    if (net::is_ip_address(place.host)) {
        limit.async_wait([with](const auto& cancelled) {
            coord::Error ignored;
            if (!cancelled && with->is_connecting) with->socket.close(ignored);
        });
    }
    auto connected = co_await net::connect(with->socket, place);
    with->is_connecting = false;
    if (limit.cancel() == 0 && net::is_ip_address(place.host) && connected.failed())
        connected = coord::failure("no answer");
    if (connected.failed() && !with->socket.is_open() && !net::is_ip_address(place.host))
        co_return defer_host(connected.why());  // The name has no address.
    if (connected.failed() || with->is_late) {
        co_return defer_host("cannot reach the cluster at " + with->server + ": " +
                             connected.why() + "; check that TCP port " +
                             std::to_string(place.port) + " is open between the hosts");
    }
    if (!with->checks_certificate()) with->stream.set_verify_mode(ssl::verify_none);
    const auto [unsafe] =
        co_await with->stream.async_handshake(ssl::stream_base::client, coord::use_tuple);
    if (unsafe) {
        auto answer = refuse_host(with->server +
                                  " is not a server of the expected cluster: nothing was sent (" +
                                  unsafe.message() +
                                  "). A token no longer works once the cluster or its certificate "
                                  "authority has been replaced");
        // Otherwise the connection has broken.
        answer.waits = !with->checks_certificate() ||
                       ::SSL_get_verify_result(with->stream.native_handle()) == X509_V_OK;
        answer.is_foreign = !answer.waits;
        co_return answer;
    }
    co_return co_await converse(with, std::move(request));
}

}  // namespace

coord::Task<JoinAnswer> request_certificate(asio::io_context& io,
                                            std::string server,
                                            std::string authority,
                                            JoinRequest request,
                                            Proofs proofs) {
    const auto with = std::make_shared<Exchange>(io, std::move(server), std::move(authority));
    with->proofs = std::move(proofs);
    auto answer =
        co_await net::within(io, patience, "certificate", exchange(with, std::move(request)));
    if (answer) co_return std::move(*answer);
    coord::Error ignored;
    with->is_late = true;
    with->socket.close(ignored);
    co_return defer_host("no answer from the cluster at " + with->server + " within 10 seconds");
}

coord::Task<std::vector<std::string>> find_join_ports(asio::io_context& io,
                                                      std::vector<std::string> hosts) {
    constexpr std::size_t servers_max = 64;
    std::vector<std::string> servers;
    for (const auto& host : hosts) {
        const auto found = co_await net::resolve_host(io, host);
        const bool has_several = found.value && found.value->size() > 1;
        for (const auto& one : has_several ? *found.value : std::vector{host}) {
            auto server = net::format(net::HostPort{one, client_tls_port});
            if (servers.size() < servers_max && std::ranges::count(servers, server) == 0)
                servers.push_back(std::move(server));
        }
    }
    co_return servers;
}

}  // namespace agent::authority
