#pragma once
// The Config of an auth method of the type `jwt`, and what it makes of a JWT's claims.
//
// Fed by:  acl_login, with a client's Config or a stored one, and claims whose signature is valid.
// Read by: binding_rule, which gets the identity.
// Thread:  any; pure functions.
// Holds:   a field that is not honoured is refused.
// Fails:   a message for the client.
// Source:  Consul's JWT auth method: the fields, and the defaults of the leeways.

#include "agent/cluster/rights/key_sets.hpp"
#include "coord/base/parsed.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace http::acl {

struct JwtConfig {
    agent::rights::KeySource keys;
    std::vector<std::string> algorithms;
    std::vector<std::string> audiences;
    std::string issuer;
    std::map<std::string, std::string> values;  // the names for rules, by claim
    std::map<std::string, std::string> lists;
    std::chrono::milliseconds expiration_leeway{150'000};  // for a JWT without "exp"
    std::chrono::milliseconds not_before_leeway{150'000};  // without "nbf" and "iat"
    std::chrono::milliseconds clock_skew{60'000};
};

// Returns the Config with a list in place of each string that stands for a list of one, as in Consul.
boost::json::value with_lists(boost::json::value config);
coord::Parsed<JwtConfig> read_jwt_config(const boost::json::value& config);
// Checks the keys of a new Config, which is too slow for each login. Returns an error message.
std::string refuse_keys(const agent::rights::KeySource& keys);

// Checks times, issuer and audience. Returns what selectors see: {"value": {…}, "list": {…}}.
coord::Parsed<boost::json::object>
read_identity(const JwtConfig& config, const boost::json::value& claims, std::int64_t now_ms);

}  // namespace http::acl
