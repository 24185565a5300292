#pragma once
// The tokens, policies and roles of the cluster, and what each token may do.
//
// Fed by:  AclStore, which reads them from znodes; clients write these through the HTTP API. At the
//          start, the file with the catalog.
// Read by: http, for each request with a token, and for the lists of /v1/acl.
// Thread:  any, once it is published. Then it is constant. A copy shares its items.
// Holds:   only the SHA-256 of a secret is stored. A policy or an identity that names datacenters
//          counts only for what is in those.
// Source:  Consul's ACL system: the fields, the fixed ids, and that `deny` wins if policies
//          conflict.

#include "agent/cluster/rights/policy.hpp"
#include "agent/cluster/rights/rules.hpp"
#include "agent/cluster/rights/shared_map.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::rights {

// The policy that allows everything, and the token of callers without one.
inline constexpr std::string_view management_policy = "00000000-0000-0000-0000-000000000001";
inline constexpr std::string_view anonymous_token = "00000000-0000-0000-0000-000000000002";

// A field of an item whose znode cannot be read. Its tokens have no rights: it may deny what others allow.
inline constexpr const char* unreadable_field = "Unreadable";

struct AclToken {
    std::string accessor;
    std::shared_ptr<const Rules> rules;
    std::int64_t expires_ms = 0;  // since 1970; 0: never
};

struct AclTable {
    using Items = SharedMap<boost::json::object>;  // by id, with Consul's fields

    Items tokens;  // with "SecretHash", which no client sees
    Items policies;
    Items roles;
    SharedMap<AclToken> by_secret_hash;
    std::shared_ptr<const Rules> anonymous;     // null: no such token
    bool is_anonymous_invalid = false;          // one of its policies is invalid
    std::vector<std::string> invalid_policies;  // their names
    std::string datacenter;                     // this agent's
    bool is_current = false;                    // it comes from the core, not only from a file

    SharedMap<ParsedRules> parsed_policies;  // by id
    SharedMap<bool> limited_tokens;          // Their rights depend on the datacenter.
    std::uint64_t index = 1;                 // the highest ModifyIndex that has been compiled
    bool has_twins = false;  // two tokens with one secret, of which only the first works
    // Tables with the same edition differ only by logins and logouts. 0: it has none.
    std::uint64_t edition = 0;

    // Computes the members that depend on the items. An invalid item grants nothing, and a token
    // that has a policy with invalid rules gets no rights at all.
    void compile();
    // Returns null for an unknown or expired token.
    [[nodiscard]] const AclToken* find(std::string_view secret, std::int64_t now_ms) const;
    // Returns the rights of a token for what is in another site, which has these names.
    [[nodiscard]] Rules rules_in(const std::string& accessor, std::vector<std::string> names) const;
    [[nodiscard]] bool is_in_use() const { return !by_secret_hash.empty(); }
};

// Writes the items for a file.
std::string encode(const AclTable& table);
// Leaves out invalid items.
AclTable decode_acl(std::string_view text, std::string datacenter);

std::string hash_secret(std::string_view secret);

// The policies that every cluster has.
AclTable::Items built_in_policies();

// Returns a member that is a string; empty if there is none.
std::string_view text_in(const boost::json::object& object, std::string_view key);

}  // namespace agent::rights
