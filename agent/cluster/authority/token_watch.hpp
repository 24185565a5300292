#pragma once
// Tells the operator that hosts cannot join, or soon will not.
//
// Fed by:  Admissions, with refusals; a timer, with the cluster's tokens.
// Read by: `roster status`.
// Thread:  agent, on a server of the core.
// Holds:   only a host that has proven a token or the secret counts, so a stranger raises no
//          problem. It counts once it has been refused for some time, so a person's slip does not.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fault.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

namespace agent::authority {

// Returns how a token that is in hosts' files is about to end; empty if it is not.
std::string warn_of_end(const Invitation& token, std::int64_t now_ms);

class TokenWatch {
public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr std::chrono::seconds told_after{15};
    static constexpr std::chrono::seconds told_for{45};  // A host asks again within 30 s.

    void note_refused(const std::string& host, const std::string& why, Time now);
    void note_admitted(const std::string& host, Time now);
    coord::Task<void> look_at_tokens(const AuthorityTree& tree);

private:
    struct Refused {
        Time first;
        Time last;
        std::string why;
    };

    void tell(Time now);

    std::map<std::string, Refused> refused_;  // by the host's name and address
    coord::Fault host_refused_{"agent.authority", "host_refused", coord::Severity::problem};
    coord::Fault token_ending_{
        "agent.authority", "token_ending", coord::Severity::soon, coord::FaultScope::tree};
    coord::Fault distrusted_{"agent.authority", "secret_distrusted", coord::Severity::soon};
};

}  // namespace agent::authority
