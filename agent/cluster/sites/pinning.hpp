#pragma once
// Decides whether a certificate belongs to a server of a site whose authority is pinned.
//
// Fed by:  Links, with the certificates of a TLS handshake and the bridges of a greeting.
// Thread:  any; pure functions.
// Holds:   dates and names are ignored, so nothing needs renewal. A bridge is the certificate of a
//          new authority, signed by the former one: see authority::FormerAuthority.

#include <cstddef>
#include <openssl/types.h>
#include <string>
#include <vector>

namespace agent::sites {

using Certificates = std::vector<std::string>;  // in PEM

// Returns the peer's own certificate, and then the first few of its chain.
Certificates certificates_of(const SSL* session);

// Returns the authority that has signed the first of `shown` as a server's: the pinned one, or a
// later one to which the bridges lead. Empty: there is none. The oldest bridge is the first.
std::string
follow_authority(const std::string& pinned, const Certificates& shown, const Certificates& bridges);

}  // namespace agent::sites
