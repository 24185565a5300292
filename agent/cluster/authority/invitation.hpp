#pragma once
// An invitation: whom it admits, until when, and who has used it.
//
// Fed by:  Admissions, which keeps it in a znode named after the hash of its secret.
// Thread:  any; values and pure functions.
// Holds:   a server of release 0.2.0 takes an invitation for many hosts as one for a single host.

#include "agent/cluster/authority/certificates.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace agent::authority {

inline constexpr std::chrono::hours invitation_lasts{24};
inline constexpr std::chrono::hours invitation_lasts_max{24 * 366};
inline constexpr std::int64_t invited_hosts_max = 100'000;

// The options of `roster invite`.
struct InvitationTerms {
    HostRole role = HostRole::agent;
    std::int64_t hosts = 1;
    std::chrono::milliseconds lasts = invitation_lasts;
    std::string by = {};
    bool is_disposable = false;  // its hosts are
};
// Returns why there can be no such invitation; empty if there can.
std::string find_fault(const InvitationTerms& terms);

struct Invitation {
    HostRole role = HostRole::agent;
    std::int64_t until_ms = 0;  // These two are 0 for a host token without such a limit.
    std::int64_t hosts = 1;
    std::int64_t used = 0;
    std::string key = {};  // of the last host that it has room for, once that has used it
    std::string by = {};
    std::string id = {};  // the beginning of its znode's name; only in lists
    bool is_disposable = false;
    bool is_in_files = false;   // a host has read it from cluster.token_file
    std::int64_t since_ms = 0;  // when it was made; only in lists

    bool operator==(const Invitation&) const = default;
};

std::string encode(const Invitation& invitation);
// Only agents of servers write these znodes, so they are not checked further.
Invitation decode_invitation(std::string_view text);

// `hash` is that of its secret.
std::string invitation_id(std::string_view hash);

}  // namespace agent::authority
