#include "agent/cluster/authority/host_token.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/freed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <string>
#include <string_view>
#include <utility>

namespace agent::authority {
namespace {

using SigningKey = std::unique_ptr<EVP_PKEY, coord::Freed<::EVP_PKEY_free>>;
using Signing = std::unique_ptr<EVP_MD_CTX, coord::Freed<::EVP_MD_CTX_free>>;

constexpr std::size_t ed25519_key_bytes = 32;
constexpr std::size_t ed25519_signature_bytes = 64;

const unsigned char* bytes_in(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* room_in(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

std::string derive(std::string_view secret, std::string_view label, std::size_t size) {
    const std::unique_ptr<EVP_PKEY_CTX, coord::Freed<::EVP_PKEY_CTX_free>> owned(
        ::EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr));
    auto* const hkdf = owned.get();
    std::string key(size, '\0');
    const bool is_derived =
        ::EVP_PKEY_derive_init(hkdf) > 0 && ::EVP_PKEY_CTX_set_hkdf_md(hkdf, ::EVP_sha256()) > 0 &&
        ::EVP_PKEY_CTX_set1_hkdf_key(hkdf, bytes_in(secret), static_cast<int>(secret.size())) > 0 &&
        ::EVP_PKEY_CTX_add1_hkdf_info(hkdf, bytes_in(label), static_cast<int>(label.size())) > 0 &&
        ::EVP_PKEY_derive(hkdf, room_in(key), &size) > 0;
    assert(is_derived);
    return key;
}

SigningKey signing_key_of(std::string_view secret) {
    const auto seed = derive(secret, "roster signing key", ed25519_key_bytes);
    return SigningKey(
        ::EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, bytes_in(seed), seed.size()));
}

std::string public_half(const SigningKey& key) {
    auto size = ed25519_key_bytes;
    std::string half(size, '\0');
    const bool is_read = ::EVP_PKEY_get_raw_public_key(key.get(), room_in(half), &size) == 1;
    assert(is_read);
    return half;
}

std::string name_signer(std::string_view public_key) {
    return hash_of(public_key).substr(0, 2 * token_part_bytes);
}

std::string statement_about(std::string_view server_key) {
    return fmt::format("roster server {}", server_key);
}

std::pair<std::string_view, std::int64_t> family_and_number(std::string_view name) {
    const auto family = name.substr(0, name.find('.'));
    name.remove_prefix(std::min(family.size() + 1, name.size()));
    return {family, net::parse_decimal(name).value_or(0)};
}

}  // namespace

bool succeeds(std::string_view name, std::string_view earlier) {
    const auto [family, number] = family_and_number(name);
    const auto [earlier_family, earlier_number] = family_and_number(earlier);
    return family == earlier_family && number >= earlier_number;
}

JoinToken make_host_token(std::string_view secret, const TokenTerms& terms) {
    const auto text = format(terms);
    const auto own = derive(secret, "roster host token " + text, token_part_bytes);
    return {HostRole::agent, signer_of(secret), coord::to_hex(own), {}, text};
}

std::string signer_of(std::string_view secret) {
    return name_signer(public_half(signing_key_of(secret)));
}

// Returns the public key, followed by the signature.
std::string sign_server(std::string_view secret, std::string_view server_key) {
    const auto key = signing_key_of(secret);
    const auto statement = statement_about(server_key);
    const Signing signing(::EVP_MD_CTX_new());
    auto size = ed25519_signature_bytes;
    std::string signature(size, '\0');
    const bool is_made =
        ::EVP_DigestSignInit(signing.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
        ::EVP_DigestSign(
            signing.get(), room_in(signature), &size, bytes_in(statement), statement.size()) == 1;
    assert(is_made);
    return coord::to_base64(public_half(key) + signature);
}

bool is_signed_by(std::string_view signer,
                  std::string_view server_key,
                  std::string_view signature) {
    const auto both = coord::from_base64(signature).value_or("");
    if (both.size() != ed25519_key_bytes + ed25519_signature_bytes) return false;
    const auto half = both.substr(0, ed25519_key_bytes);
    if (name_signer(half) != signer) return false;
    const SigningKey key(
        ::EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, bytes_in(half), half.size()));
    const auto statement = statement_about(server_key);
    const auto signed_part = both.substr(ed25519_key_bytes);
    const Signing signing(::EVP_MD_CTX_new());
    const bool is_good =
        key && ::EVP_DigestVerifyInit(signing.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
        ::EVP_DigestVerify(signing.get(),
                           bytes_in(signed_part),
                           signed_part.size(),
                           bytes_in(statement),
                           statement.size()) == 1;
    ::ERR_clear_error();
    return is_good;
}

}  // namespace agent::authority
