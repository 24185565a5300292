// Tested by: tests/system/login_test.py
#include "agent/cluster/rights/key_sets.hpp"

#include "agent/base/net/http_client.hpp"
#include "agent/base/net/tls_client.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <utility>

namespace agent::rights {
namespace {

constexpr std::chrono::seconds key_server_patience{5};
constexpr std::chrono::seconds key_fetch_pause{2};
constexpr std::chrono::seconds key_failure_recent_for{30};
constexpr std::chrono::minutes keys_fresh_for{5};
constexpr std::chrono::minutes key_failure_shown_for{15};
constexpr std::chrono::hours keys_usable_for{24};
constexpr std::size_t key_waiters_max = 1'000;

coord::Parsed<JwtKeys> keys_in(const std::variant<net::HttpReply, net::HttpFailure>& answer) {
    if (const auto* failure = std::get_if<net::HttpFailure>(&answer)) return {{}, failure->message};
    const auto& reply = std::get<net::HttpReply>(answer);
    if (reply.status != 200) return {{}, "status " + std::to_string(reply.status)};
    return parse_jwks(reply.body);
}

}  // namespace

struct KeySets::Set {
    using Clock = std::chrono::steady_clock;

    static coord::Task<void>
    fetch(boost::asio::io_context& io, std::shared_ptr<Set> set, std::string method);

    KeySource source;
    JwtKeys keys;
    Clock::time_point fetched = {};
    Clock::time_point rests_until = {};
    std::string failure;                             // of the last fetch
    std::shared_ptr<coord::Awaited<bool>> fetching;  // whether it has succeeded; null: none is due
    std::size_t waiters = 0;
};

coord::Task<void>
KeySets::Set::fetch(boost::asio::io_context& io, std::shared_ptr<Set> set, std::string method) {
    boost::asio::steady_timer pause(io, set->rests_until);
    co_await pause.async_wait(coord::use_tuple);
    net::HttpRequest request;
    request.url = set->source.url;
    request.timeout = key_server_patience;
    request.body_bytes_max = jwks_bytes_max + 1;
    request.reach = net::Reach::outsiders;
    if (!set->source.authority.empty()) request.tls = tls_trusting(set->source.authority);
    const auto answer = co_await net::fetch(io, std::move(request));
    auto read = keys_in(answer);
    if (read.value) {
        set->keys = std::move(*read.value);
        set->fetched = Clock::now();
    } else if (read.error != set->failure) {
        coord::logger("agent.acl")
            .warn("cannot fetch the keys of an auth method name={} why=\"{}\"", method, read.error);
    }
    set->failure = std::move(read.error);
    set->rests_until = Clock::now() + key_fetch_pause;
    std::exchange(set->fetching, nullptr)->set(read.value.has_value());
}

std::shared_ptr<boost::asio::ssl::context> tls_trusting(const std::string& authority) {
    auto tls = std::make_shared<boost::asio::ssl::context>(net::client_tls(false));
    boost::system::error_code wrong;
    tls->add_certificate_authority(boost::asio::buffer(authority), wrong);
    ::ERR_clear_error();
    return wrong ? nullptr : tls;
}

coord::Task<JwtSignature> KeySets::check(std::string method, KeySource source, Jwt jwt) {
    auto& known = sets_[method];
    if (!known || known->source != source) {
        known = std::make_shared<Set>();
        for (const auto& text : source.written)
            if (auto key = parse_pem_key(text)) known->keys.push_back(std::move(*key));
        if (const auto why = net::name_unused_proxy(source.url); !why.empty())
            coord::logger("agent.acl")
                .warn(
                    "keys of an auth method are fetched directly name={} why=\"{}\"", method, why);
        known->source = std::move(source);
    }
    const auto set = known;
    const bool has_server = !set->source.url.empty();
    const auto age = Set::Clock::now() - set->fetched;
    if (has_server && age > keys_usable_for) set->keys.clear();
    const bool was_valid = is_signed(jwt, set->keys);
    if (was_valid && (!has_server || age < keys_fresh_for)) co_return JwtSignature::valid;
    if (!has_server) co_return JwtSignature::invalid;

    if (!set->fetching) {
        set->fetching = std::make_shared<coord::Awaited<bool>>(io_);
        coord::spawn(io_, "keys of an auth method", Set::fetch(io_, set, method));
    }
    const auto without_server = was_valid ? JwtSignature::valid : JwtSignature::unknown;
    const bool is_failing =
        !set->failure.empty() && Set::Clock::now() < set->rests_until + key_failure_recent_for;
    if (set->waiters >= key_waiters_max || (was_valid && is_failing)) co_return without_server;
    const auto fetching = set->fetching;
    ++set->waiters;
    const auto is_fetched = co_await fetching->wait();
    --set->waiters;
    if (!is_fetched.value_or(false)) co_return without_server;
    co_return is_signed(jwt, set->keys) ? JwtSignature::valid : JwtSignature::invalid;
}

Problems KeySets::problems() const {
    Problems all;
    for (const auto& [method, set] : sets_)
        if (!set->failure.empty() && Set::Clock::now() < set->rests_until + key_failure_shown_for)
            all.push_back({.name = "login_keys_failing",
                           .text = "the keys of the auth method \"" + method +
                                   "\" cannot be fetched from its JWKSURL: " + set->failure,
                           .about = method});
    return all;
}

void KeySets::keep_only(const AclTable::Items& methods) {
    std::erase_if(sets_, [&](const auto& set) { return !methods.contains(set.first); });
}

}  // namespace agent::rights
