#pragma once
// The znodes below /roster/authority/<cluster>, and the list of admitted hosts among them.
//
// Fed by:  Admissions, and the functions for invitations, revocations and a new authority.
// Read by: the core, which disconnects hosts that are not listed.
// Thread:  agent, on a server of the core.
// Holds:   only agents of servers can use the znodes. There is one for each name and each key, and
//          a name belongs to one key. Everyone can read `current`, the authority that signs the
//          certificates.
// Fails:   a sentence for the user. Then nothing has changed, or a retry completes the change.

#include "agent/base/config/settings/cluster.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::authority {

inline constexpr std::size_t host_name_bytes_max = 64;  // RFC 5280 §A.1, ub-common-name
inline constexpr const char* no_answer = "the cluster did not answer in time: try again";

// Below it are `invitations`, `names`, `keys`, `current`, `sidecars`, `revoked`, `replaced` and
// `tokens`.
std::string authority_path(const std::string& cluster);
// Returns the znode below that path which reserves a name for one host.
std::string claim_of(const std::string& node);
// Returns the znode below that path which says that a host is a sidecar or disposable. It has the
// host's key.
std::string sidecar_of(const std::string& node);
// Returns the znode by which the master remembers a host.
std::string host_record_of(const std::string& node);
coord::CreateOp create_for_servers(std::string path, std::string data);

struct CurrentAuthority {
    std::string key;            // as returned by key_of()
    std::int64_t until_ms = 0;  // when the former one's certificates expire; 0: there is none
};

std::string current_authority_path(const std::string& cluster);
std::string encode(const CurrentAuthority& current);
CurrentAuthority decode_current_authority(std::string_view text);

// Whether a certificate can name this host: 1 to 64 printable characters of ASCII.
bool is_certifiable(std::string_view node);

// The content of a key's znode.
struct AdmittedHost {
    CertifiedHost host;
    std::int64_t until_ms = 0;  // when its certificate expires
    std::string authority;      // the key of the authority that the host is known to have
    std::string key = {};       // its own: the znode's name
    std::int32_t version = 0;   // of the znode
    std::string token = {};     // of a disposable host: its token's name, or its invitation's id
    bool is_retired = false;    // of a replaced server: an operator has ordered that

    // Returns when it last got a certificate.
    [[nodiscard]] std::int64_t certified_ms() const;

    [[nodiscard]] std::string encode() const;
    static AdmittedHost decode(std::string_view text);
    // Whether the certificate is for the host that this content describes.
    static bool describes(std::string_view listed, const coord::TlsPeer& certificate);
};

struct Refusal {
    std::string why;
    bool is_unknown = false;  // there is no such invitation or host
};

struct AuthorityTree {
    coord::Client& client;
    const Credentials&
        credentials;  // this server's, with the authority's key; they stay up to date
    std::function<std::int64_t()> clock_ms;
    config::ClusterConfig cluster = {};
    std::string root = authority_path(credentials.authority_name());

    [[nodiscard]] std::string path(std::string_view below) const;
    // Creates the znodes, and lists this server. Repeated calls do nothing.
    [[nodiscard]] coord::Task<std::variant<std::monostate, Refusal>>
    found(CertifiedHost self) const;
    // Creates one of the znodes below the root that only some clusters need, if it is missing.
    [[nodiscard]] coord::Task<void> make_parent(std::string below) const;
    [[nodiscard]] coord::Task<std::optional<std::vector<AdmittedHost>>>
    list(std::string below = "keys") const;
    // Lists a new host, in one transaction with `also`.
    [[nodiscard]] coord::Task<coord::Fallible> enter(AdmittedHost listed,
                                                     std::vector<coord::Op> also) const;
    // Whether the agent of this host has a session. True if that is not known.
    [[nodiscard]] coord::Task<bool> has_session(std::string node) const;
    // Whether the host is not in `roster members`. False if that is not known.
    [[nodiscard]] coord::Task<bool> is_forgotten(AdmittedHost listed) const;
    [[nodiscard]] coord::Task<std::variant<AdmittedHost, Refusal>>
    find(const std::string& node) const;
    // Takes the host off the list, in one transaction with `also`.
    [[nodiscard]] coord::Task<std::variant<HostRole, Refusal>>
    remove(const AdmittedHost& host, std::vector<coord::Op> also) const;
};

inline std::int64_t in_ms(std::chrono::milliseconds time) { return time.count(); }

}  // namespace agent::authority
