#include "http/server/gate.hpp"

#include "coord/base/log.hpp"
#include "http/server/cross_origin.hpp"

#include <boost/asio/use_awaitable.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace http {
namespace {

using agent::rights::Access;
using agent::rights::Resource;

// Returns the configured right that covers the need.
std::string right_for(const Need& need, std::string_view name) {
    if (need.access <= Access::read && need.resource != Resource::acl) return "read";
    const auto of = name.empty() ? std::string() : " " + std::string(name);
    if (need.resource == Resource::service)
        return need.access == Access::own ? "register" : "register" + of;
    if (need.resource == Resource::key) return "kv" + of;
    if (need.resource == Resource::command) return "run" + of;
    if (need.resource == Resource::files) return "push" + of;
    const bool is_own = need.resource == Resource::session && need.access == Access::own;
    return is_own ? "kv" : "operate";
}

// In a container, a variable is easier to set than a file.
std::string name_variable(const agent::host::Caller& caller, std::string_view right) {
    if (caller.address.empty() || !caller.host.empty()) return {};
    if (right == "read")
        return "ROSTER_HTTP_ALLOW (http.allow) lists the networks that have this right. ";
    if (!right.starts_with("register")) return {};
    return "ROSTER_HTTP_ALLOW_REGISTER (http.allow_register) lists the networks that have this "
           "right. ";
}

// Callers with ACL rules get lists of the items that their rules allow.
bool has_filtered_lists(const Principal& who, Resource resource) {
    return !who.token.empty() || (who.granted && who.rules->has(resource, Access::read));
}

bool is_key_list(const Request& request, const Need& need) {
    return need.resource == Resource::key && need.which == Need::Which::named &&
           (request.has("recurse") || request.has("keys"));
}

// In Principal::abroad: a site that is linked while the request waits.
constexpr std::string_view later_site = "*";

// The Router moves the explanation into a header.
constexpr std::string_view unknown_token =
    "no token of this cluster has the secret in this request. It may be mistyped, "
    "deleted or expired. Without a token, you have the rights of your user or host";

Response refuse_unread() {
    return plain(500, ApiError::no_leader, "this agent has not read the tokens yet");
}

// Owners of services and the callers named in the journal include where the process runs.
bool depends_on_place(const Need& need) {
    return need.access > Access::read && need.resource != Resource::key;
}

// Then all tokens that remain share their rules with the table before. For a token that is gone,
// has_kept_rights() becomes false.
bool differs_only_in_logins(const agent::rights::AclTable& before,
                            const agent::rights::AclTable& after) {
    return before.is_in_use() && after.is_in_use() && before.edition != 0 &&
           before.edition == after.edition;
}

}  // namespace

bool Need::changes_common() const {
    return access == Access::write && resource != Resource::key && resource != Resource::session;
}

// ---- the caller

const Principal& Principal::in(std::string_view site) const {
    if (site.empty() || abroad.empty()) return *this;
    const auto found = abroad.find(site);
    return *(found == abroad.end() ? abroad.find(later_site) : found)->second;
}

std::vector<const Principal*> Principal::in_each(std::string_view site) const {
    if (site != agent::sites::any_site && site != agent::sites::all_sites) return {&in(site)};
    std::vector<const Principal*> all{this};
    for (const auto& [name, there] : abroad) all.push_back(there.get());
    return all;
}

bool Principal::is_filtered() const {
    return (!token.empty() || granted) &&
           from->access_control() == agent::config::AccessControl::on;
}

bool Principal::is_hidden(Resource resource, std::string_view name) const {
    return is_filtered() && rules->find(resource, name) < Access::read;
}

bool Principal::sees_all(Resource resource) const {
    return !is_filtered() || rules->covers(resource, "", Access::read);
}

// A configured right to a service includes seeing its hosts.
bool Principal::is_hidden(std::string_view service, std::string_view node) const {
    if (is_hidden(Resource::service, service)) return true;
    const bool is_granted = granted && granted->find(Resource::service, service) >= Access::read;
    return !is_granted && is_hidden(Resource::node, node);
}

std::string Principal::view() const {
    if (!token.empty()) return token;
    return granted ? "anonymous " + agent::host::describe(caller) : std::string();
}

agent::registry::Owner Principal::owner() const {
    if (!token.empty()) return {"token " + token};
    agent::registry::Owner owner{caller.host.empty() ? caller.address : "host " + caller.host};
    if (!caller.user) return owner;
    const auto place = caller.place.value_or(agent::host::CallerPlace{.is_contained = true});
    // Containers may share this host's user ids, but their root is not this host's root.
    owner.user =
        *caller.user == 0 && place.is_contained ? "container" : std::to_string(*caller.user);
    owner.unit = place.unit;
    return owner;
}

std::string Principal::describe() const {
    const auto whose = agent::host::describe(caller);
    return token.empty() ? whose : "token " + token + " of " + whose;
}

// As in Consul, "anonymous" means no token. A client that logs in may still send its expired one.
std::string_view token_in(const Request& request) {
    constexpr std::string_view bearer = "Bearer ";
    auto token = request.query("token");
    if (token.empty()) token = request.find_header("X-Consul-Token");
    if (token.empty()) {
        const auto authorization = request.find_header("Authorization");
        if (authorization.starts_with(bearer)) token = authorization.substr(bearer.size());
    }
    return token == "anonymous" || request.target.path == "/v1/acl/login" ? std::string_view()
                                                                          : token;
}

Gate::Gate(std::shared_ptr<const agent::rights::Permissions> permissions,
           std::function<std::int64_t()> clock_ms,
           std::string node)
    : permissions_(std::move(permissions)), clock_ms_(std::move(clock_ms)), node_(std::move(node)) {
    assert(permissions_);
}

void Gate::stop() { places_thread_.join(); }

void Gate::replace(std::shared_ptr<const agent::rights::Permissions> permissions) {
    permissions_ = std::move(permissions);
}

// The copy makes open connections renew their rights: the anonymous token may have changed.
void Gate::replace(std::shared_ptr<const agent::rights::AclTable> tokens) {
    const auto before = std::exchange(tokens_, std::move(tokens));
    if (differs_only_in_logins(*before, *tokens_)) return;
    permissions_ = std::make_shared<const agent::rights::Permissions>(*permissions_);
}

void Gate::give_rules(Principal& who) const {
    who.from = permissions_;
    who.rules = permissions_->of(who.caller);
    who.granted.reset();
    const bool is_anonymous = who.caller.is_nobody || !who.caller.address.empty();
    if (!is_anonymous || !tokens_->anonymous || !has_tokens()) return;
    // An invalid policy may deny whatever the configuration grants. Members keep their defaults:
    // their lookups need them, and they can read the tree anyway.
    if (tokens_->is_anonymous_invalid) who.rules = permissions_->defaults_of(who.caller);
    auto more = *who.rules;
    more.merge(*tokens_->anonymous);
    who.granted =
        std::exchange(who.rules, std::make_shared<const agent::rights::Rules>(std::move(more)));
}

Who Gate::meet(int socket) const {
    Principal who{agent::host::find_caller(socket), {}, {}};
    give_rules(who);
    return std::make_shared<const Principal>(std::move(who));
}

Who Gate::meet(const coord::EstablishedTls& client) const {
    Principal who;
    who.caller.address = client.address;
    who.caller.host = client.peer.common_name;
    give_rules(who);
    return std::make_shared<const Principal>(std::move(who));
}

Who Gate::make_anonymous() const {
    Principal who;
    who.caller.is_nobody = true;
    give_rules(who);
    return std::make_shared<const Principal>(std::move(who));
}

std::optional<Response> Gate::take_token(Request& request) {
    const auto* token = tokens_->find(token_in(request), clock_ms_ ? clock_ms_() : 0);
    if (token == nullptr) {
        const bool is_on = permissions_->access_control() == agent::config::AccessControl::on;
        if (is_on && !tokens_->is_current) return refuse_unread();
        denials_.count(is_on);
        return is_on ? std::optional(plain(403, ApiError::unknown_token, unknown_token))
                     : std::nullopt;
    }
    Principal who{request.principal->caller, token->rules, permissions_, token->accessor};
    request.principal = std::make_shared<const Principal>(std::move(who));
    return std::nullopt;
}

Who Gate::with_sites(Who who, const agent::sites::Sites* sites) const {
    const auto accessor = who->granted ? std::string(agent::rights::anonymous_token) : who->token;
    const bool differs = sites != nullptr && tokens_->limited_tokens.contains(accessor);
    if (!differs && who->abroad.empty()) return who;
    auto home = *who;
    home.abroad.clear();
    auto all = home;
    const auto add = [&](const std::string& site, std::vector<std::string> names) {
        auto rules = tokens_->rules_in(accessor, std::move(names));
        if (home.granted) rules.merge(*home.granted);
        auto there = home;
        there.rules = std::make_shared<const agent::rights::Rules>(std::move(rules));
        all.abroad[site] = std::make_shared<const Principal>(std::move(there));
    };
    if (differs) {
        add(std::string(later_site), {});
        for (const auto& site : sites->all) {
            std::vector names{site.name};
            const auto& report = site.record.report;
            if (report && sites->find_named(report->datacenter) == &site)
                names.push_back(report->datacenter);
            if (!site.record.is_own) add(site.name, std::move(names));
        }
    }
    return std::make_shared<const Principal>(std::move(all));
}

// ---- the caller's rights

std::string_view Gate::name_in(const Request& request, const Need& need) const {
    if (need.which == Need::Which::here) return node_;
    return need.which == Need::Which::named ? std::string_view(request.parameter)
                                            : std::string_view();
}

bool Gate::is_open_to(const Principal& who, const Request& request, const Need& need) const {
    using Which = Need::Which;
    if (need.which == Which::found) return who.rules->has(need.resource, need.access);
    const bool is_filtered = has_filtered_lists(who, need.resource);
    if (need.which == Which::listed && is_filtered) return true;
    if (need.which == Which::some && is_filtered) return who.rules->has(need.resource, need.access);
    const auto name = name_in(request, need);
    const bool is_list = is_key_list(request, need);
    if (is_list && need.access == Access::read && is_filtered) return true;
    const bool is_one = need.which == Which::here || (need.which == Which::named && !is_list);
    return is_one ? who.rules->find(need.resource, name) >= need.access
                  : who.rules->covers(need.resource, name, need.access);
}

bool Gate::is_allowed(const Request& request, const Need& need) const {
    const auto& who = *request.principal;
    return !depends_on_place(need) && who.from == permissions_ && !is_by_token(request) &&
           request.site.empty() && who.abroad.empty() && is_open_to(who, request, need);
}

std::string Gate::find_hidden(const Request& request, const Need& need) const {
    const auto& who = *request.principal;
    std::string kinds;
    if ((who.token.empty() && !who.granted) || !is_enforcing()) return kinds;
    const auto add = [&](Resource resource, std::string_view prefix) {
        const auto sees_all = [&](const Principal* there) {
            return there->rules->covers(resource, prefix, Access::read);
        };
        if (!std::ranges::all_of(who.in_each(request.site), sees_all))
            kinds.append(kinds.empty() ? "" : ", ").append(agent::rights::format(resource));
    };
    if (need.which == Need::Which::listed || need.which == Need::Which::some ||
        is_key_list(request, need))
        add(need.resource, name_in(request, need));
    for (const auto resource : need.also) add(resource, "");
    return kinds;
}

coord::Task<Who> Gate::complete(Who who) {
    const bool is_placed = !who->caller.user || who->caller.place;
    if (is_placed && who->from == permissions_) co_return who;
    auto known = *who;
    if (!is_placed) {
        co_await coord::on_disk(places_thread_, [&] { places_.complete(known.caller); });
    }
    if (known.token.empty()) give_rules(known);
    co_return std::make_shared<const Principal>(std::move(known));
}

coord::Task<std::optional<Response>>
Gate::check(Request& request, Need need, std::shared_ptr<const agent::sites::Sites> sites) {
    if (is_by_token(request)) {
        if (auto refusal = take_token(request)) co_return refusal;
    }
    // With a token, sessions need only the token. For other changes, the journal also names the
    // caller's process.
    const bool is_session = need.resource == Resource::session;
    if (request.principal->token.empty() || (depends_on_place(need) && !is_session))
        request.principal = co_await complete(request.principal);
    request.principal = with_sites(request.principal, request.site.empty() ? nullptr : sites.get());
    for (const auto* there : request.principal->in_each(request.site))
        if (is_open_to(*there, request, need)) co_return std::nullopt;
    auto sentence = forbid(*request.principal, need, name_in(request, need));
    if (!sentence) co_return std::nullopt;
    if (!tokens_->is_current && !token_in(request).empty()) co_return refuse_unread();
    co_return plain(403, std::move(*sentence));
}

agent::registry::Verdict
Gate::refuse(const Principal& who, Resource resource, std::string_view name, Access access) {
    if (who.rules->find(resource, name) >= access) return {};
    auto sentence = forbid(who, {resource, access}, name);
    if (!sentence) return {};
    return agent::registry::Rejection{agent::registry::Rejection::Kind::forbidden,
                                      std::move(*sentence)};
}

std::optional<std::string>
Gate::forbid(const Principal& who, const Need& need, std::string_view name) {
    if (!who.token.empty()) return forbid_token(who, need, name);
    const auto right = right_for(need, shown(name));
    const auto grant = agent::rights::grant_for(who.caller, right);
    const bool is_on = who.from->access_control() == agent::config::AccessControl::on;
    denials_.count(is_on);
    if (denials_.is_news(who.describe() + right))
        coord::logger("http.rights")
            .warn("{} caller=\"{}\" right=\"{}\" to_grant='{}'",
                  is_on ? "request refused" : "request would be refused",
                  who.describe(),
                  right,
                  grant);
    if (!is_on) return std::nullopt;
    auto sentence = describe(ApiError::permission_denied, who.describe()) + " lacks the right \"" +
                    right + "\". ";
    if (who.caller.is_nobody) return sentence + "Use a token that has this right";
    return sentence + name_variable(who.caller, right) +
           "To grant it, add a file to /etc/roster/roster.d and reload: " + grant;
}

// In Consul's words.
std::optional<std::string>
Gate::forbid_token(const Principal& who, const Need& need, std::string_view name) {
    const auto access = need.access <= Access::read ? ":read'" : ":write'";
    auto sentence = describe(ApiError::permission_denied, "token with AccessorID '") + who.token +
                    "' lacks permission '" + std::string(agent::rights::format(need.resource)) +
                    access;
    if (!name.empty()) sentence += " on \"" + shown(name) + "\"";
    const bool is_on = who.from->access_control() == agent::config::AccessControl::on;
    denials_.count(is_on);
    if (!is_on && denials_.is_news(sentence))
        coord::logger("http.rights").warn("request would be refused why=\"{}\"", sentence);
    return is_on ? std::optional(sentence) : std::nullopt;
}

}  // namespace http
