#include "agent/cluster/rights/permissions.hpp"

#include "coord/base/log.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <pwd.h>
#include <utility>

namespace agent::rights {
namespace {

namespace ip = boost::asio::ip;

constexpr std::uint32_t root = 0;

// A service or a "prefix*".
void allow(Rules& rules, Resource resource, std::string pattern, Access access) {
    if (!pattern.ends_with('*')) return rules.set(resource, pattern, access);
    pattern.pop_back();
    rules.set_prefix(resource, pattern, access);
}

Rules rules_of(const config::Right& right) {
    using Kind = config::Right::Kind;
    Rules rules;
    switch (right.kind) {
        case Kind::read:
            for (const auto resource : {Resource::key,
                                        Resource::service,
                                        Resource::node,
                                        Resource::session,
                                        Resource::event,
                                        Resource::query,
                                        Resource::agent,
                                        Resource::operations,
                                        Resource::command,
                                        Resource::files})
                rules.set_prefix(resource, "", Access::read);
            break;
        case Kind::register_services:
            if (right.of.empty())
                rules.set_prefix(Resource::service, "", Access::own);
            else
                allow(rules, Resource::service, right.of, Access::write);
            break;
        case Kind::write_keys:
            rules.set_prefix(Resource::key, right.of, Access::write);
            rules.set_prefix(Resource::session, "", Access::own);  // for locks
            break;
        case Kind::run_commands:
            allow(rules, Resource::command, right.of.empty() ? "*" : right.of, Access::write);
            break;
        case Kind::push_files:
            allow(rules, Resource::files, right.of.empty() ? "*" : right.of, Access::write);
            break;
        case Kind::operate: return Rules::everything();
    }
    return rules;
}

Rules rules_of(const std::vector<config::Right>& rights) {
    Rules rules;
    for (const auto& right : rights) rules.merge(rules_of(right));
    return rules;
}

std::optional<std::uint32_t> number_of_user(const std::string& name) {
    std::uint32_t number = 0;
    const auto* end = name.data() + name.size();
    const auto parsed = std::from_chars(name.data(), end, number);
    if (parsed.ec == std::errc{} && parsed.ptr == end) return number;
    ::passwd entry{};
    ::passwd* found = nullptr;
    std::array<char, 4096> texts{};
    if (::getpwnam_r(name.c_str(), &entry, texts.data(), texts.size(), &found) != 0 ||
        found == nullptr)
        return std::nullopt;
    return found->pw_uid;
}

bool is_within(const std::string& prefix, const std::string& text) {
    boost::system::error_code wrong;
    const auto address = ip::make_address(text, wrong);
    if (wrong) return false;
    if (address.is_v4()) {
        const auto network = ip::make_network_v4(prefix, wrong);
        return !wrong && ip::network_v4(address.to_v4(), network.prefix_length()).network() ==
                             network.network();
    }
    const auto network = ip::make_network_v6(prefix, wrong);
    return !wrong &&
           ip::network_v6(address.to_v6(), network.prefix_length()).network() == network.network();
}

}  // namespace

Permissions::Permissions(config::AccessControl access_control,
                         const std::vector<config::Grant>& grants,
                         std::uint32_t own_user,
                         const config::RateLimits& rate_limits)
    : access_control_(access_control),
      own_user_(own_user),
      everything_(std::make_shared<const Rules>(Rules::everything())),
      members_(std::make_shared<const Rules>(rules_of(std::vector<config::Right>{
          {config::Right::Kind::read}, {config::Right::Kind::write_keys}}))) {
    for (const auto& [name, limit] : rate_limits) add_rate_limit(name, limit);
    Rules others;
    bool is_given = false;
    for (const auto& grant : grants) {
        Granted granted{grant, 0, rules_of(grant.may)};
        if (grant.user == "*") {
            is_given = true;
            others.merge(granted.rules);
            continue;
        }
        const auto user = grant.user.empty() ? 0 : number_of_user(grant.user);
        if (!user) {
            ignored_->raise(
                fmt::format("grant ignored: this host has no such user user={}", grant.user));
            continue;
        }
        granted.user = *user;
        granted_.push_back(std::move(granted));
    }
    if (!is_given)
        others = rules_of(std::vector<config::Right>{{config::Right::Kind::read},
                                                     {config::Right::Kind::register_services},
                                                     {config::Right::Kind::write_keys}});
    others_ = std::make_shared<const Rules>(std::move(others));
}

void Permissions::add_rate_limit(const std::string& name, unsigned limit) {
    boost::system::error_code is_no_address;
    const auto address = ip::make_address(name, is_no_address);
    const bool is_token = name.size() == 36 && std::ranges::count(name, '-') == 4;
    if (!is_no_address || is_token)
        rate_limits_[is_token ? name : address.to_string()] = limit;
    else if (const auto user = number_of_user(name))
        rate_limits_[host::account_of({.user = user})] = limit;
    else
        ignored_->raise(
            fmt::format("rate limit ignored: this host has no such user user={}", name));
}

std::optional<unsigned> Permissions::find_rate_limit(const std::string& caller) const {
    const auto found = rate_limits_.find(caller);
    return found == rate_limits_.end() ? std::nullopt : std::optional(found->second);
}

bool Permissions::is_for(const Granted& grant, const host::Caller& caller) {
    const auto& whom = grant.whom;
    if (!whom.host.empty()) return caller.host == whom.host;
    if (!whom.address.empty())
        return !caller.address.empty() && is_within(whom.address, caller.address);
    if (!caller.user) return false;
    if (!whom.unit.empty()) return caller.place && caller.place->unit == whom.unit;
    // The root user of a container is not a user of this host.
    return *caller.user == grant.user &&
           (grant.user != root || (caller.place && !caller.place->is_contained));
}

std::shared_ptr<const Rules> Permissions::defaults_of(const host::Caller& caller) const {
    if (access_control_ == config::AccessControl::off) return everything_;
    const bool is_trusted = caller.user == root || caller.user == own_user_;
    // Users of a container may have the same numbers.
    if (is_trusted && caller.place && !caller.place->is_contained) return everything_;
    static const auto nothing = std::make_shared<const Rules>();
    const bool is_here = caller.address.empty() && !caller.is_nobody;
    return is_here ? others_ : caller.host.empty() ? nothing : members_;
}

std::shared_ptr<const Rules> Permissions::of(const host::Caller& caller) const {
    auto rules = defaults_of(caller);
    if (rules == everything_) return rules;
    for (const auto& grant : granted_) {
        if (!is_for(grant, caller)) continue;
        auto more = *rules;
        more.merge(grant.rules);
        rules = std::make_shared<const Rules>(std::move(more));
    }
    return rules;
}

bool Permissions::has_plain_page(const host::Caller& caller) const {
    return std::any_of(granted_.begin(), granted_.end(), [&](const Granted& grant) {
        return grant.whom.has_plain_page && is_for(grant, caller);
    });
}

std::string grant_for(const host::Caller& caller, std::string_view right) {
    std::string kind = "user";
    std::string whom = caller.user_name;
    if (!caller.host.empty()) {
        kind = "host";
        whom = caller.host;
    } else if (!caller.address.empty()) {
        const bool is_v6 = caller.address.find(':') != std::string::npos;
        kind = "address";
        whom = caller.address + (is_v6 ? "/128" : "/32");
    } else if (!caller.user || caller.place.value_or(host::CallerPlace()).is_contained) {
        whom = "*";
    }
    // The names come from the caller, and must not end the string.
    const auto plain = [](std::string text) {
        std::replace_if(
            text.begin(), text.end(), [](char c) { return c == '"' || c == '\\'; }, '?');
        return text;
    };
    return grant_line + kind + " = \"" + plain(whom) + "\", may = [\"" + plain(std::string(right)) +
           "\"] }]";
}

}  // namespace agent::rights
