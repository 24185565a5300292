#pragma once
// Requests this host's certificate from a server of the cluster: with a token or the shared
// secret, or to renew it.
//
// Fed by:  `roster join`, through the HTTP API; the renewal.
// Thread:  the one that runs `io`.
// Holds:   nothing is sent before the server has shown a server certificate of the expected
//          authority. Its dates are ignored: the clock of a new host may be wrong. Without an
//          authority, any server is asked, and its answer counts only if it proves the secret.
// Fails:   a sentence: JoinAnswer::refusal.

#include "agent/cluster/authority/join_messages.hpp"
#include "coord/base/async.hpp"

#include <string>
#include <vector>

namespace agent::authority {

// How the host and the server prove themselves to each other without a certificate.
struct Proofs {
    std::string secret = {};  // the servers' secret, or that of a host token
    std::string signer = {};  // of a host token
};

// `server`: "10.0.0.1:2281". `authority`: the SHA-256 of the authority's key in hexadecimal, or its
// first half. It may be empty if there are `proofs`.
coord::Task<JoinAnswer> request_certificate(boost::asio::io_context& io,
                                            std::string server,
                                            std::string authority,
                                            JoinRequest request,
                                            Proofs proofs = {});

// Returns each of these hosts with the port for joining. A name with several addresses stands for
// all of them, because each may be another server.
coord::Task<std::vector<std::string>> find_join_ports(boost::asio::io_context& io,
                                                      std::vector<std::string> hosts);

}  // namespace agent::authority
