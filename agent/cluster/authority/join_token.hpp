#pragma once
// The token that `roster invite` prints and `roster join` takes.
//
// Fed by:  Admissions, for a new invitation; the command line.
// Thread:  any.
// Holds:   it has the secret, and the data to find the cluster and to recognize it.
// Fails:   parse_token() returns nothing if a character is missing or wrong.

#include "agent/cluster/authority/certificates.hpp"
#include "coord/base/parsed.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

// Of a host token.
struct TokenTerms {
    std::string name = "hosts";  // see config::is_token_name()
    bool is_disposable = false;  // its hosts are
    std::int64_t until_ms = 0;   // 0: it does not expire
};

std::string format(const TokenTerms& terms);
std::optional<TokenTerms> parse_terms(std::string_view text);

struct JoinToken {
    HostRole role = HostRole::agent;
    std::string authority;  // the first half of its key's SHA-256, in hexadecimal
    std::string secret;     // in hexadecimal
    std::string address;    // of a server, "10.0.0.1:2281", or of several, "s1:2281,s2:2281"
    // Only a host token has these. Its `authority` is that of host_token.hpp, and it may lack an
    // address.
    std::string terms = {};

    bool operator==(const JoinToken&) const = default;
};

inline constexpr std::size_t token_part_bytes = 16;  // of the authority, of the secret

std::string format(const JoinToken& token);
std::optional<JoinToken> parse_token(std::string_view text);
// Returns the parts of its `address`.
std::vector<std::string> servers_of(const JoinToken& token);

// Returns the token or the secret in a file, without the white space around it.
coord::Parsed<std::string> read_credential(const std::filesystem::path& file);
// Returns the tokens on the lines of a file, the last one first.
coord::Parsed<std::vector<JoinToken>> read_tokens(const std::filesystem::path& file);

// A new secret, in hexadecimal.
std::string make_secret();
// SHA-256 in hexadecimal: the cluster stores only this of a secret.
std::string hash_of(std::string_view secret);

}  // namespace agent::authority
