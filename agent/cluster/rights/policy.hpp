#pragma once
// Reads the rules of a policy as Consul writes them, in HCL or as JSON:
//
//     key_prefix "app/" { policy = "write" }      {"key_prefix": {"app/": {"policy": "write"}},
//     operator = "read"                            "operator": "read"}
//
// Fed by:  tokens, with text from HTTP clients.
// Thread:  any; a pure function.
// Holds:   if a text has two rules for the same name, `deny` wins, or else the later one. In JSON,
//          a list of objects may stand for an object.
// Fails:   an error message with the line. Rules for features that this agent lacks (mesh, keyring)
//          are ignored.

#include "agent/cluster/rights/rules.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace agent::rights {

inline constexpr std::size_t policy_bytes_max = std::size_t{64} << 10U;

struct ParsedRules {
    Rules rules;
    std::string error;  // empty: none
};

// Stored rules may have `key = "read"`, which earlier releases accepted. It matches no key.
enum class PolicyOrigin { client, stored };

ParsedRules parse_policy(std::string_view text, PolicyOrigin origin = PolicyOrigin::client);

}  // namespace agent::rights
