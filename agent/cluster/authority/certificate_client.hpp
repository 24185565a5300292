#pragma once
// Requests this host's certificate from a server of the cluster: with an invitation, or to renew
// it.
//
// Fed by:  `roster join`, through the HTTP API; the renewal.
// Thread:  the one that runs `io`.
// Holds:   nothing is sent before the server has shown a server certificate of the expected
//          authority. Its dates are ignored: the clock of a new host may be wrong.
// Fails:   a sentence: JoinAnswer::refusal.

#include "agent/cluster/authority/join_messages.hpp"
#include "coord/base/async.hpp"

#include <string>

namespace agent::authority {

// `server`: "10.0.0.1:2281". `authority`: the SHA-256 of the authority's key in hexadecimal, or its
// first half.
coord::Task<JoinAnswer> request_certificate(boost::asio::io_context& io,
                                            std::string server,
                                            std::string authority,
                                            JoinRequest request);

}  // namespace agent::authority
