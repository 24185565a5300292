#pragma once
// Answers hosts that ask for a certificate: admits new ones, and renews that of listed ones.
//
// Fed by:  hosts that connect to a server's TLS port.
// Thread:  agent, on a server of the core.
// Holds:   the same key gets its certificate again; an invitation admits no more keys than it is
//          for. A new key takes the name of a server that proves the shared secret, and of a sidecar
//          or a disposable host without a session, unless an operator has revoked that host. An
//          agent that becomes a server keeps its key.
// Fails:   a sentence for the user. Then nothing has changed, or a retry completes the change.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/token_watch.hpp"
#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {

inline constexpr std::chrono::hours renewal_after_expiry_max{24 * 90};
inline constexpr std::size_t attempts_per_minute = 10;  // failed ones, from one address
// A host waits ten seconds for its answer, and each before it takes a write.
inline constexpr std::size_t hosts_in_line_max = 100;

class Admissions {
public:
    explicit Admissions(AuthorityTree tree) : tree_(std::move(tree)) {}

    [[nodiscard]] const AuthorityTree& tree() const { return tree_; }
    [[nodiscard]] TokenWatch& token_watch() { return token_watch_; }
    // Answers an encoded JoinRequest.
    coord::Task<std::string> answer(std::string request, std::string from);

private:
    struct Applicant {
        JoinRequest request;
        std::string from;
        std::string key = {};
        std::optional<AdmittedHost> known = {};  // if its key is listed
        bool is_genuine = false;                 // It has proven a token or the secret.

        [[nodiscard]] AdmittedHost as(HostRole role) const;
    };
    // The listed host, or the refusal.
    using Admitted = std::variant<AdmittedHost, JoinAnswer>;

    // Replaces the refusal of a renewal if the host was revoked or replaced.
    coord::Task<JoinAnswer> name_end(Applicant& host, JoinAnswer refusal);
    coord::Task<JoinAnswer> judge(Applicant& host);
    coord::Task<Admitted> admit(Applicant& host);
    coord::Task<Admitted> admit_invited(Applicant& host);
    coord::Task<Admitted> admit_by_host_token(Applicant& host);
    coord::Task<Admitted> admit_server(Applicant& host);
    coord::Task<std::string> refuse_server(AdmittedHost listed, std::vector<AdmittedHost> all);
    coord::Task<JoinAnswer> renew(const Applicant& host);
    // Lists a host with a token, in one transaction with `also`. The token was made at `made_at`.
    coord::Task<Admitted> enter_invited(const Applicant& host,
                                        AdmittedHost listed,
                                        std::vector<coord::Op> also,
                                        coord::Zxid made_at);
    coord::Task<Admitted>
    enter(const Applicant& host, AdmittedHost listed, std::vector<coord::Op> also);
    coord::Task<JoinAnswer> refuse_used(Invitation invitation);
    coord::Task<JoinAnswer> certify(const JoinRequest& request, AdmittedHost listed);
    [[nodiscard]] bool has_attempts(const std::string& from);

    const AuthorityTree tree_;
    TokenWatch token_watch_;
    std::map<std::string, std::size_t> failures_;  // by address, in this minute
    std::int64_t minute_ = 0;
    // Hosts are admitted one after the other, because many of them change one invitation.
    std::shared_ptr<coord::Awaited<bool>> last_admission_;
    std::size_t in_line_ = 0;
};

}  // namespace agent::authority
