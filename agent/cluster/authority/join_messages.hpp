#pragma once
// The request of a host that joins, and the server's response: JSON, in one frame each.
//
// Fed by:  request_certificate() and Admissions.
// Thread:  any; pure functions.
// Fails:   a decoder returns an error for anything malformed. The core limits the size of requests.

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/certificates.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

// As the secret of a request, it only asks whether the host was revoked. All releases refuse it.
inline constexpr std::string_view no_invitation = "none";

struct JoinRequest {
    std::string secret;        // of the invitation; empty: renew the certificate of this key
    std::string node;          // the host's name
    std::string certificate;   // the request for one, in PEM
    std::uint64_t member = 0;  // a server's id in the core
    std::string address = {};  // its entry in cluster.servers; empty: where the request comes from
    std::string proof = {};    // instead of an invitation: see shared_secret.hpp
    std::vector<std::string> servers = {};  // with a proof: all of cluster.servers
    bool is_sidecar = false;
    // In a renewal, the key of the authority that the host has on its disk. Release 0.4.0 omits it.
    std::string saved_authority = {};
    std::string terms = {};     // of a host token; then `proof` is of that token's secret
    bool is_from_file = false;  // the token is that of cluster.token_file
};

struct JoinAnswer {
    std::string refusal;  // a sentence; empty: the rest is set
    bool waits = false;   // the refusal is about the server, not the request: ask another, or again
    HostRole role = HostRole::agent;
    std::string certificate;            // followed by the authority's
    std::string authority;              // its certificate alone
    std::string address;                // of the host that has asked, as the server sees it
    std::vector<std::string> servers;   // their addresses or names
    std::vector<std::string> standbys;  // those of them that have no vote
    std::string proof;                  // if the request had one
    bool is_unlisted = false;    // refused, because the cluster no longer admits the host's key
    bool is_foreign = false;     // refused by the host itself: the server has another authority
    bool is_disposable = false;  // the host that has asked is
    bool may_return = false;     // refused, because it is a server that was replaced while dead
    // These two are in the refusal of a server that is empty itself: see founders.hpp.
    std::string founder_id = {};
    std::string pledge = {};
};

JoinAnswer refuse_host(std::string_view why);
JoinAnswer defer_host(std::string_view why);

std::string encode(const JoinRequest& request);
std::string encode(const JoinAnswer& answer);
Parsed<JoinRequest> decode_join_request(std::string_view text);
Parsed<JoinAnswer> decode_join_answer(std::string_view text);

}  // namespace agent::authority
