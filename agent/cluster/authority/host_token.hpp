#pragma once
// Tokens for hosts that are made in advance, from the servers' secret and without a cluster.
//
// Fed by:  `roster invite --secret-file`; Admissions, which derives the same token to check a proof.
// Read by: request_certificate(), which checks the server's signature.
// Thread:  any; pure functions.
// Holds:   HKDF derives two things from the secret, under different labels. The token's own secret
//          depends on its terms, so its holder cannot change them. The servers' Ed25519 key signs
//          the key that a server shows in TLS. A token has only a hash of the public half, so its
//          holder can neither prove the servers' secret nor pose as a server.
// Source:  RFC 5869, RFC 8032.

#include "agent/cluster/authority/join_token.hpp"

#include <string>
#include <string_view>

namespace agent::authority {

// Whether the token with this name is `earlier` or one of its successors: "web.2" succeeds "web".
bool succeeds(std::string_view name, std::string_view earlier);

// The same secret and terms always give the same token.
JoinToken make_host_token(std::string_view secret, const TokenTerms& terms);
// Names a secret without revealing it. It is the `authority` of all its tokens.
std::string signer_of(std::string_view secret);

// `server_key`: of the server's certificate, as key_of() returns it.
std::string sign_server(std::string_view secret, std::string_view server_key);
bool is_signed_by(std::string_view signer, std::string_view server_key, std::string_view signature);

}  // namespace agent::authority
