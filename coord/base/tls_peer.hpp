#pragma once
// The peer of a TLS connection, as its certificate describes it.
//
// Fed by:  a session whose handshake is complete.
// Read by: coord/server (identities of scheme x509), coord/raft (which server it is).
// Thread:  any, if no other thread uses the session meanwhile.
// Source:  RFC 2253; JDK 17 sun.security.x509.AVA and RDN, where the two differ.

#include <openssl/types.h>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct TlsPeer {
    // As Java's X500Principal.getName() prints it, for ACLs of scheme x509: "CN=web,O=Example".
    std::string subject;
    std::string common_name;             // not escaped; empty unless there is exactly one
    std::vector<std::string> dns_names;  // from the subjectAltName extension
    std::vector<std::string> addresses;  // from the same extension: "10.0.0.1", "2001:db8::1"
    std::vector<std::string> uris;       // from the same extension: "roster:role:server"
    std::string key;        // SHA-256 of its public key (SubjectPublicKeyInfo), in hexadecimal
    std::string authority;  // the same of the trusted authority; empty for a resumed session
    bool is_user = false;   // the certificate's owner only relays one of its users
};

// Returns nullopt if the peer has shown no certificate, or none that could be verified.
std::optional<TlsPeer> tls_peer(const SSL* session);

TlsPeer describe(const X509* certificate);

// SHA-256 of a public key, as in TlsPeer::key.
std::string fingerprint(EVP_PKEY* key);

// Call it before a client's handshake: the server's certificate must then be valid for `name`, a
// host name or an address. Host names are also sent to the server (SNI).
void expect_server(SSL* session, const std::string& name);
// Call it before a client's handshake, to ask for this protocol by ALPN.
void offer_protocol(SSL* session, std::string_view protocol);
// Returns the protocol that ALPN has selected, or "".
std::string_view chosen_protocol(const SSL* session);

}  // namespace coord
