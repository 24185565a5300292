#include "agent/cluster/sites/pinning.hpp"

#include "coord/base/freed.hpp"
#include "coord/base/tls_peer.hpp"

#include <algorithm>
#include <memory>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

namespace agent::sites {
namespace {

using MemoryBio = std::unique_ptr<BIO, coord::Freed<::BIO_free_all>>;
using OwnedX509 = std::unique_ptr<X509, coord::Freed<::X509_free>>;

constexpr std::size_t shown_max = 3;  // a server's certificate, a bridge, the former authority

std::string write_pem(const X509* certificate) {
    const MemoryBio out(::BIO_new(::BIO_s_mem()));
    ::PEM_write_bio_X509(out.get(), certificate);
    char* text = nullptr;
    const auto size = ::BIO_get_mem_data(out.get(), &text);
    return {text, static_cast<std::size_t>(size)};
}

OwnedX509 read_pem(const std::string& text) {
    const MemoryBio in(::BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
    // Without a callback, OpenSSL would ask for a password on the terminal.
    const auto no_password = [](char*, int, int, void*) { return -1; };
    OwnedX509 read(::PEM_read_bio_X509(in.get(), nullptr, no_password, nullptr));
    ::ERR_clear_error();
    return read;
}

// A host's certificate signs nothing.
bool has_signed(const OwnedX509& authority, const OwnedX509& certificate) {
    const bool has = authority && certificate && ::X509_check_ca(authority.get()) == 1 &&
                     ::X509_verify(certificate.get(), ::X509_get0_pubkey(authority.get())) == 1;
    ::ERR_clear_error();
    return has;
}

}  // namespace

Certificates certificates_of(const SSL* session) {
    const auto* const own = ::SSL_get0_peer_certificate(session);
    if (own == nullptr) return {};
    Certificates shown{write_pem(own)};
    const auto* const chain = ::SSL_get_peer_cert_chain(session);
    // Only a client finds the peer's own certificate in the chain.
    for (int i = ::SSL_is_server(session) == 1 ? 0 : 1; i < sk_X509_num(chain); ++i)
        if (shown.size() < shown_max) shown.push_back(write_pem(sk_X509_value(chain, i)));
    return shown;
}

std::string follow_authority(const std::string& pinned,
                             const Certificates& shown,
                             const Certificates& bridges) {
    const auto server = shown.empty() ? nullptr : read_pem(shown.front());
    if (!server) return {};
    auto authority = read_pem(pinned);
    auto later = bridges;
    later.insert(later.end(), shown.begin() + 1, shown.end());
    for (const auto& text : later) {
        if (has_signed(authority, server)) break;
        if (auto bridge = read_pem(text); has_signed(authority, bridge))
            authority = std::move(bridge);
    }
    if (!has_signed(authority, server)) return {};
    const bool is_server =
        std::ranges::count(coord::describe(server.get()).uris, "roster:role:server") > 0;
    return is_server ? write_pem(authority.get()) : std::string();
}

}  // namespace agent::sites
