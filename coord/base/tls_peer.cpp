#include "coord/base/tls_peer.hpp"

#include "coord/base/encoding.hpp"

#include <boost/asio/ip/address.hpp>

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <cstring>
#include <memory>
#include <openssl/asn1.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <string_view>
#include <utility>

namespace coord {
namespace {

namespace ip = boost::asio::ip;

// RFC 2253 §2.3: types with a keyword. All others are written as their number.
constexpr std::array<std::pair<int, std::string_view>, 9> keywords{{
    {NID_commonName, "CN"},
    {NID_countryName, "C"},
    {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},
    {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"},
    {NID_domainComponent, "DC"},
    {NID_userId, "UID"},
}};

std::string_view bytes_of(const ASN1_STRING* value) {
    const auto* const bytes = ::ASN1_STRING_get0_data(value);
    return {reinterpret_cast<const char*>(bytes),
            static_cast<std::size_t>(::ASN1_STRING_length(value))};
}

// Java reads the bytes as UTF-8, whatever the type of the string, and replaces invalid ones by
// U+FFFD.
std::string as_java_reads(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const auto character = first_character(text);
        out += character.point ? text.substr(0, character.bytes) : replacement_character;
        text.remove_prefix(character.bytes);
    }
    return out;
}

bool is_blank(char c) { return c == ' ' || c == '\r'; }

std::string escaped(std::string_view text) {
    std::string inner;
    for (const char c : text) {
        if (c == '\0') {
            inner += "\\00";
            continue;
        }
        // More than RFC 2253 §2.4 asks for: Java escapes '=' and every '#'.
        if (std::strchr(",=+<>#;\"\\", c) != nullptr) inner += '\\';
        inner += c;
    }
    const auto begin = std::find_if_not(inner.begin(), inner.end(), is_blank);
    const auto end = std::find_if_not(inner.rbegin(), inner.rend(), is_blank).base();
    std::string out;
    for (auto at = inner.begin(); at != inner.end(); ++at) {
        if (at < begin || at >= end) out += '\\';
        out += *at;
    }
    return out;
}

// RFC 2253 §2.4: "#" and the encoded value in hexadecimal.
std::string hex_dump(const ASN1_STRING* value) {
    unsigned char* der = nullptr;
    const int size = ::i2d_ASN1_PRINTABLE(value, &der);
    auto out = "#" + to_hex({reinterpret_cast<const char*>(der), static_cast<std::size_t>(size)});
    ::OPENSSL_free(der);
    return out;
}

bool has_text(const ASN1_STRING* value) {
    switch (::ASN1_STRING_type(value)) {
        case V_ASN1_UTF8STRING:
        case V_ASN1_PRINTABLESTRING:
        case V_ASN1_T61STRING:
        case V_ASN1_IA5STRING:
        case V_ASN1_GENERALSTRING:
        case V_ASN1_UNIVERSALSTRING:
        case V_ASN1_BMPSTRING: return true;
        default: return false;
    }
}

std::string number_of(const ASN1_OBJECT* type) {
    const auto size = ::OBJ_obj2txt(nullptr, 0, type, 1);
    if (size < 0) return "?";  // too long for OpenSSL
    std::string text(static_cast<std::size_t>(size) + 1, '\0');
    ::OBJ_obj2txt(text.data(), size + 1, type, 1);
    text.pop_back();
    return text;
}

std::string attribute(const X509_NAME_ENTRY* entry) {
    const auto* const type = ::X509_NAME_ENTRY_get_object(entry);
    const auto* const value = ::X509_NAME_ENTRY_get_data(entry);
    const auto nid = ::OBJ_obj2nid(type);
    const auto* const keyword = std::find_if(
        keywords.begin(), keywords.end(), [&](const auto& known) { return known.first == nid; });
    if (keyword == keywords.end()) return number_of(type) + "=" + hex_dump(value);
    const auto text = has_text(value) ? escaped(as_java_reads(bytes_of(value))) : hex_dump(value);
    return std::string(keyword->second) + "=" + text;
}

// Puts the last relative name first. The attributes of one name are joined by "+", in their order.
std::string format(const X509_NAME* name) {
    std::string out;
    std::string relative;
    const int count = ::X509_NAME_entry_count(name);
    for (int i = 0; i < count; ++i) {
        const auto* const entry = ::X509_NAME_get_entry(name, i);
        relative += (relative.empty() ? "" : "+") + attribute(entry);
        const bool more =
            i + 1 < count && ::X509_NAME_ENTRY_set(::X509_NAME_get_entry(name, i + 1)) ==
                                 ::X509_NAME_ENTRY_set(entry);
        if (more) continue;
        out.insert(0, relative + (out.empty() ? "" : ","));
        relative.clear();
    }
    return out;
}

std::string common_name(const X509_NAME* name) {
    const int at = ::X509_NAME_get_index_by_NID(name, NID_commonName, -1);
    if (at < 0 || ::X509_NAME_get_index_by_NID(name, NID_commonName, at) >= 0) return {};
    return std::string(bytes_of(::X509_NAME_ENTRY_get_data(::X509_NAME_get_entry(name, at))));
}

std::string address_of(std::string_view bytes) {
    if (bytes.size() == 4) {
        ip::address_v4::bytes_type raw{};
        std::copy(bytes.begin(), bytes.end(), raw.begin());
        return ip::address_v4(raw).to_string();
    }
    if (bytes.size() != 16) return {};
    ip::address_v6::bytes_type raw{};
    std::copy(bytes.begin(), bytes.end(), raw.begin());
    return ip::address_v6(raw).to_string();
}

void take_alternative_names(const X509* certificate, TlsPeer& peer) {
    const std::unique_ptr<GENERAL_NAMES, decltype(&::GENERAL_NAMES_free)> names(
        static_cast<GENERAL_NAMES*>(
            ::X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
        &::GENERAL_NAMES_free);
    if (!names) return;
    for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
        int type = 0;
        const auto* const value = static_cast<const ASN1_STRING*>(
            ::GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
        if (type == GEN_DNS) peer.dns_names.emplace_back(bytes_of(value));
        if (type == GEN_URI) peer.uris.emplace_back(bytes_of(value));
        if (type != GEN_IPADD) continue;
        auto address = address_of(bytes_of(value));
        if (!address.empty()) peer.addresses.push_back(std::move(address));
    }
}

// `write` is one of OpenSSL's functions i2d_…().
template <class Key>
std::string hash_encoding(const Key* key, int (*write)(const Key*, unsigned char**)) {
    unsigned char* der = nullptr;
    const int size = key == nullptr ? -1 : write(key, &der);
    if (size < 0) return {};
    std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
    unsigned int hash_size = 0;
    ::EVP_Digest(
        der, static_cast<std::size_t>(size), hash.data(), &hash_size, ::EVP_sha256(), nullptr);
    ::OPENSSL_free(der);
    return to_hex({reinterpret_cast<const char*>(hash.data()), hash_size});
}

// Encoding the decoded key would give the same bytes, for a sixth of a handshake's work.
std::string fingerprint_key_of(const X509* certificate) {
    return hash_encoding<X509_PUBKEY>(::X509_get_X509_PUBKEY(certificate), ::i2d_X509_PUBKEY);
}

}  // namespace

std::string fingerprint(EVP_PKEY* key) { return hash_encoding<EVP_PKEY>(key, ::i2d_PUBKEY); }

TlsPeer describe(const X509* certificate) {
    assert(certificate != nullptr);
    TlsPeer peer;
    peer.key = fingerprint_key_of(certificate);
    peer.subject = format(::X509_get_subject_name(certificate));
    peer.common_name = common_name(::X509_get_subject_name(certificate));
    take_alternative_names(certificate, peer);
    return peer;
}

std::optional<TlsPeer> tls_peer(const SSL* session) {
    const auto* const certificate = ::SSL_get0_peer_certificate(session);
    if (certificate == nullptr || ::SSL_get_verify_result(session) != X509_V_OK) return {};
    auto peer = describe(certificate);
    auto* const chain = ::SSL_get0_verified_chain(session);
    if (const int length = sk_X509_num(chain); length > 0)
        peer.authority = fingerprint_key_of(sk_X509_value(chain, length - 1));
    return peer;
}

void expect_server(SSL* session, const std::string& name) {
    auto* const rules = ::SSL_get0_param(session);
    boost::system::error_code not_an_address;
    ip::make_address(name, not_an_address);
    if (!not_an_address) {
        ::X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str());
        return;
    }
    // The same as SSL_set_tlsext_host_name, a macro with an old-style cast.
    auto sni = name;
    ::SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, sni.data());
    ::X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    ::X509_VERIFY_PARAM_set1_host(rules, name.c_str(), name.size());
}

void offer_protocol(SSL* session, std::string_view protocol) {
    std::vector<unsigned char> names{static_cast<unsigned char>(protocol.size())};
    names.insert(names.end(), protocol.begin(), protocol.end());
    ::SSL_set_alpn_protos(session, names.data(), static_cast<unsigned>(names.size()));
}

std::string_view chosen_protocol(const SSL* session) {
    const unsigned char* name = nullptr;
    unsigned int size = 0;
    ::SSL_get0_alpn_selected(session, &name, &size);
    return {reinterpret_cast<const char*>(name), size};
}

}  // namespace coord
