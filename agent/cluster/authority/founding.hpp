#pragma once
// Gives a cluster its authority: a cluster of this host alone, or of the servers in roster.toml.
//
// Fed by:  `roster invite` and `roster authority create`; other servers of roster.toml.
// Read by: the next start, which finds the credentials.
// Thread:  agent.
// Holds:   if there are several servers, one makes the authority. The others take it over, one
//          after the other.
// Fails:   a sentence for the user. Nothing has changed then.

#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/async.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

inline constexpr const char* members_path = "/zookeeper/config";

// The servers' addresses, from lines such as "server.1=10.0.0.1:2888:2888:participant".
// With a `role`, only those that have it: "participant" or "observer".
std::vector<std::string> parse_servers(const std::string& lines, std::string_view role = {});

class Founding {
public:
    // `peers`: the address of this server of the core in roster.toml; empty: it is not a server
    // there.
    Founding(const ThisHost& host, std::string peers);

    // Makes the authority for the first invitation. Then the agent restarts with ports for other
    // hosts. `address`: where the others reach this host; empty: the address of the default route.
    [[nodiscard]] ClusterAnswer found(const std::string& address) const;
    // Makes the authority for the servers in roster.toml.
    coord::Task<ClusterAnswer> create();
    // Takes over the authority that another server in roster.toml has made.
    coord::Task<void> adopt(CertificateAuthority made);

private:
    [[nodiscard]] CertifiedHost configured_server() const;
    coord::Task<std::string> claim_authority();

    const ThisHost& host_;
    const std::string peers_;
    bool is_adopting_ = false;
};

}  // namespace agent::authority
