// Tested by: tests/system/login_test.py
#include "http/consul/auth_method.hpp"

#include "agent/base/net/url.hpp"
#include "http/server/body_reader.hpp"
#include "http/server/cross_origin.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <set>
#include <utility>

namespace http::acl {
namespace {

namespace json = boost::json;

constexpr std::size_t claim_bytes_max = 4096;  // A selector's regex sees no more.

// Zero keeps the default, and a negative duration means none.
void take_leeway(body::Members& members, std::string_view name, std::chrono::milliseconds& out) {
    const auto in = members.find(name);
    if (!in) return;
    const auto& value = in->json;
    std::chrono::milliseconds given{0};
    if (value.is_string() ? value.get_string().starts_with('-')
                          : value.is_number() && value.to_number<double>() < 0) {
        out = given;
        return;
    }
    body::read(*in, given);
    if (given.count() != 0) out = given;
}

void take_config(const body::Value& in, JwtConfig& out) {
    body::Members members(in);
    members.take("JWKSURL", out.keys.url);
    members.take("JWKSCACert", out.keys.authority);
    members.take("JWTValidationPubKeys", out.keys.written);
    members.take("JWTSupportedAlgs", out.algorithms);
    members.take("BoundAudiences", out.audiences);
    members.take("BoundIssuer", out.issuer);
    members.take("ClaimMappings", out.values);
    members.take("ListClaimMappings", out.lists);
    take_leeway(members, "ExpirationLeeway", out.expiration_leeway);
    take_leeway(members, "NotBeforeLeeway", out.not_before_leeway);
    take_leeway(members, "ClockSkewLeeway", out.clock_skew);
}

bool has_distinct_names(const std::map<std::string, std::string>& mappings) {
    std::set<std::string> names;
    for (const auto& [claim, name] : mappings) names.insert(name);
    return names.size() == mappings.size();
}

// `name` may be a JSON pointer. Returns null for a claim that is missing or null.
const json::value* find_claim(const json::value& claims, std::string_view name) {
    boost::system::error_code missing;
    const auto* found = name.starts_with('/') ? claims.find_pointer(name, missing)
                                              : claims.as_object().if_contains(name);
    return found == nullptr || found->is_null() ? nullptr : found;
}

// One value counts as a list of one.
json::array claim_as_list(const json::value* claim) {
    json::array all;
    if (claim != nullptr && claim->is_array()) return claim->get_array();
    if (claim != nullptr) all.push_back(*claim);
    return all;
}

std::optional<std::string> claim_as_text(const json::value& claim) {
    if (claim.is_structured() || claim.is_null()) return std::nullopt;
    boost::system::error_code is_no_integer;
    const auto number = claim.to_number<std::int64_t>(is_no_integer);
    if (!is_no_integer) return std::to_string(number);
    if (!claim.is_string()) return json::serialize(claim);
    const auto& text = claim.get_string();
    if (text.size() > claim_bytes_max) return std::nullopt;
    return std::string(text.data(), text.size());
}

std::string refuse_times(const JwtConfig& config, const json::value& claims, std::int64_t now_ms) {
    bool is_malformed = false;
    const auto time_ms = [&](std::string_view name) {
        const auto* claim = find_claim(claims, name);
        is_malformed = is_malformed || (claim != nullptr && !claim->is_number());
        return claim == nullptr || is_malformed ? 0.0 : claim->to_number<double>() * 1000;
    };
    const auto ms = [](std::chrono::milliseconds of) { return static_cast<double>(of.count()); };
    auto begin = std::max(time_ms("iat"), time_ms("nbf"));
    auto end = time_ms("exp");
    if (is_malformed || !std::isfinite(begin) || !std::isfinite(end) || (begin == 0 && end == 0))
        return "the JWT needs a number in exp, nbf or iat";
    if (end == 0) end = begin + ms(config.expiration_leeway);
    if (begin == 0) begin = end - ms(config.not_before_leeway);
    const auto now = static_cast<double>(now_ms);
    if (now - ms(config.clock_skew) > end) return "the JWT has expired";
    return now + ms(config.clock_skew) < begin ? "the JWT is not valid yet" : "";
}

std::string refuse_parties(const JwtConfig& config, const json::value& claims) {
    if (!config.issuer.empty() &&
        agent::rights::text_in(claims.as_object(), "iss") != config.issuer)
        return "the issuer of the JWT is not the method's BoundIssuer";
    const auto audiences = claim_as_list(find_claim(claims, "aud"));
    const auto is_bound = [&](const std::string& ours) {
        return std::ranges::count(audiences, json::value(json::string(ours))) > 0;
    };
    if ((audiences.empty() && config.audiences.empty()) ||
        std::ranges::any_of(config.audiences, is_bound))
        return {};
    return "the audience of the JWT is not among the method's BoundAudiences";
}

}  // namespace

json::value with_lists(json::value config) {
    if (!config.is_object()) return config;
    for (auto& member : config.get_object()) {
        const auto name = body::normalized(member.key());
        const bool is_list = name == "boundaudiences" || name == "jwtsupportedalgs" ||
                             name == "jwtvalidationpubkeys";
        if (is_list && member.value().is_string()) member.value() = claim_as_list(&member.value());
    }
    return config;
}

coord::Parsed<JwtConfig> read_jwt_config(const json::value& config) {
    JwtConfig out;
    body::Findings findings;
    take_config({config, "Config", findings}, out);
    if (!findings.error.empty()) return {{}, findings.error};
    if (!findings.ignored.empty())
        return {{}, "Roster does not offer " + http::shown(findings.ignored.front())};
    if (out.keys.url.empty() == out.keys.written.empty())
        return {{}, "exactly one of JWKSURL and JWTValidationPubKeys must be set"};
    if (out.algorithms.empty()) out.algorithms = {"RS256"};
    for (const auto& name : out.algorithms)
        if (!agent::rights::is_jwt_algorithm(name))
            return {{},
                    "JWTSupportedAlgs has \"" + http::shown(name) +
                        "\". Use RS256, PS256 or ES256, the same with 384 or 512, or EdDSA"};
    if (!has_distinct_names(out.values) || !has_distinct_names(out.lists))
        return {{}, "two claims are mapped to the same name"};
    return {std::move(out), {}};
}

std::string refuse_keys(const agent::rights::KeySource& keys) {
    using Scheme = agent::net::Url::Scheme;
    const auto url = agent::net::parse_url(keys.url);
    if (!keys.url.empty() && (!url || url->scheme == Scheme::unix_socket))
        return "JWKSURL must be a URL with http or https";
    if (!keys.authority.empty() && !url) return "JWKSCACert needs a JWKSURL";
    if (!keys.authority.empty() && !agent::rights::tls_trusting(keys.authority))
        return "JWKSCACert must be a certificate in PEM";
    if (keys.written.size() > agent::rights::jwt_keys_max)
        return "JWTValidationPubKeys has more than 100 keys";
    for (const auto& key : keys.written)
        if (!agent::rights::parse_pem_key(key))
            return "JWTValidationPubKeys must have public keys in PEM: ECDSA, Ed25519, or RSA with "
                   "at least 2048 bits";
    return {};
}

coord::Parsed<json::object>
read_identity(const JwtConfig& config, const json::value& claims, std::int64_t now_ms) {
    auto wrong = refuse_times(config, claims, now_ms);
    if (wrong.empty()) wrong = refuse_parties(config, claims);
    const auto text_of = [&](const std::string& claim, const json::value& value) {
        const auto text = claim_as_text(value);
        if (!text && wrong.empty())
            wrong = "the claim \"" + claim +
                    "\" must be a number, a boolean or a string of at most 4 KiB";
        return text.value_or("");
    };
    json::object values;
    for (const auto& [claim, name] : config.values)
        if (const auto* found = find_claim(claims, claim)) values[name] = text_of(claim, *found);
    json::object lists;
    for (const auto& [claim, name] : config.lists) {
        const auto* found = find_claim(claims, claim);
        if (found == nullptr) continue;
        auto& list = lists[name].emplace_array();
        for (const auto& each : claim_as_list(found))
            if (each != "") list.emplace_back(text_of(claim, each));
    }
    if (!wrong.empty()) return {{}, std::move(wrong)};
    return {json::object{{"value", std::move(values)}, {"list", std::move(lists)}}, {}};
}

}  // namespace http::acl
