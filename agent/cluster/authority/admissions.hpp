#pragma once
// Admits hosts to the cluster: invitations, the list of admitted keys, and their certificates.
//
// Fed by:  `roster invite` and `roster members revoke`; hosts that connect to a server's TLS port.
// Read by: the core, which disconnects hosts that are not listed.
// Thread:  agent, on a server of the core.
// Holds:   /roster/authority/<cluster>, which only agents of servers can use, has a znode for each
//          invitation (hashed), each name and each key. A name belongs to one key. The same key
//          gets its certificate again; an invitation admits no more keys than it is for.
//          Everyone can read `current`, the authority that signs the certificates. A new key takes
//          the name of a server that proves the shared secret, and of a sidecar without a session,
//          unless an operator has revoked that host.
// Fails:   a sentence for the user. Then nothing has changed, or a retry completes the change.

#include "agent/base/config/settings/cluster.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/membership.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::authority {

inline constexpr std::chrono::hours renewal_after_expiry_max{24 * 90};
inline constexpr std::size_t attempts_per_minute = 10;  // failed ones, from one address
inline constexpr std::size_t revocations_max = 10'000;  // znodes below `revoked`
inline constexpr std::size_t host_name_bytes_max = 64;  // RFC 5280 §A.1, ub-common-name

// Below it are `invitations`, `names`, `keys`, `current`, `sidecars` and `revoked`.
std::string authority_path(const std::string& cluster);

struct CurrentAuthority {
    std::string key;            // as returned by key_of()
    std::int64_t until_ms = 0;  // when the former one's certificates expire; 0: there is none
};

std::string current_authority_path(const std::string& cluster);
CurrentAuthority decode_current_authority(std::string_view text);

// Whether a certificate can name this host: 1 to 64 printable characters of ASCII.
bool is_certifiable(std::string_view node);

struct Refusal {
    std::string why;
    bool is_unknown = false;  // there is no such invitation or host
};

class Admissions {
public:
    // `credentials` are this server's, with the authority's key, and stay up to date.
    Admissions(coord::Client& client,
               const Credentials& credentials,
               std::function<std::int64_t()> clock_ms,
               config::ClusterConfig cluster = {});

    // Creates the znodes, and lists this server. Repeated calls do nothing.
    coord::Task<std::variant<std::monostate, Refusal>> found(CertifiedHost self);
    coord::Task<std::variant<JoinToken, Refusal>> invite(InvitationTerms terms);
    // Those that have not expired, the first to expire first.
    coord::Task<std::variant<std::vector<Invitation>, Refusal>> invitations();
    // Hosts that have used it stay.
    coord::Task<std::variant<std::monostate, Refusal>> revoke_invitation(std::string id);
    // Answers an encoded JoinRequest.
    coord::Task<std::string> answer(std::string request, std::string from);
    // Removes the host from the list; the core then disconnects it. A revoked server has known the
    // authority's key. So the cluster gets a new authority from `replace`, with the keys of the
    // other servers. A server is refused while `core` lists its id as a member.
    using Replace = std::function<CertificateAuthority(std::vector<std::string> servers)>;
    coord::Task<std::variant<HostRole, Refusal>>
    revoke(std::string node, coord::MembershipAnswer core, Replace replace);
    // Replaces the authority without revoking a server.
    coord::Task<std::variant<std::monostate, Refusal>> replace_authority(Replace replace);

    // Whether the certificate is for the host that the key's znode describes.
    static bool describes(std::string_view listed, const coord::TlsPeer& certificate);

    coord::Task<AuthorityChange> find_change();
    // Ends the change once all hosts have the new authority, or when its time is up.
    coord::Task<void> end_change();
    // Takes the sidecars that the master has forgotten off the list.
    coord::Task<void> forget_sidecars();

private:
    struct Listed;  // a host, as its key's znode describes it

    coord::Task<JoinAnswer> judge(JoinRequest request, std::string from);
    coord::Task<JoinAnswer> admit(JoinRequest request, std::string key, std::string from);
    coord::Task<JoinAnswer> admit_server(JoinRequest request, std::string key, std::string from);
    coord::Task<JoinAnswer> renew(JoinRequest request, std::string key, std::string from);
    // Lists a new host, in one transaction with `also`. Returns why not, or nothing.
    coord::Task<std::string> enter(Listed listed, std::vector<coord::Op> also);
    // The same for one that uses an invitation, which has this stat.
    coord::Task<std::string>
    enter_invited(Listed listed, coord::SetDataOp use, coord::Stat invitation, bool is_sidecar);
    // Takes the sidecar with this name off the list, unless it has a session or was admitted later.
    coord::Task<void> forget_sidecar(std::string node, std::int64_t admitted_before_ms);
    // Keeps a host from coming back without a new invitation.
    coord::Task<bool> note_revoked(CertifiedHost host);
    // At the limit, removes the revocations that keep nobody out. Returns why there is no room for
    // those of `host`, or nothing.
    coord::Task<std::string> make_room_to_revoke(CertifiedHost host);
    // Returns the stats of the children of `below`, by their paths.
    coord::Task<std::optional<std::map<std::string, coord::Stat>>> stat_children(std::string below);
    coord::Task<JoinAnswer> refuse_used(Invitation invitation);
    coord::Task<JoinAnswer> certify(JoinRequest request, std::string key, Listed host);
    // Removes invitations that end before this time. Returns how many are left.
    coord::Task<std::optional<std::size_t>> forget_invitations(std::int64_t before_ms);
    coord::Task<void> forget_tokens();
    coord::Task<std::variant<Listed, Refusal>> find(const std::string& node);
    coord::Task<std::optional<std::vector<Listed>>> list();
    // Makes the next authority for all servers except the one with the key `revoked`. Returns the
    // operation that names it in the tree.
    coord::Task<std::variant<coord::Op, Refusal>> begin_change(Replace replace,
                                                               std::string revoked);
    coord::Task<std::variant<HostRole, Refusal>> remove(const Listed& host,
                                                        std::vector<coord::Op> also);
    [[nodiscard]] std::string path(std::string_view below) const;
    [[nodiscard]] bool has_attempts(const std::string& from);

    coord::Client& client_;
    const Credentials& credentials_;
    const std::function<std::int64_t()> clock_ms_;
    const config::ClusterConfig cluster_;
    const std::string root_;
    std::map<std::string, std::size_t> failures_;  // by address, in this minute
    std::int64_t minute_ = 0;
    // Hosts are admitted one after the other, because many of them change one invitation.
    std::shared_ptr<coord::Awaited<bool>> last_admission_;
};

}  // namespace agent::authority
