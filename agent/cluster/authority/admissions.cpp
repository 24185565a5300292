#include "agent/cluster/authority/admissions.hpp"

#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/log.hpp"
#include "coord/base/path_component.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <charconv>
#include <limits>
#include <set>
#include <utility>

namespace agent::authority {

namespace json = boost::json;
using coord::Errc;

namespace {

constexpr std::size_t invitations_max = 1000;  // open ones
constexpr std::size_t addresses_max = 1000;    // with failed attempts
constexpr std::string_view no_answer = "the cluster did not answer in time: try again";
constexpr std::string_view not_admitted =
    "the cluster has not admitted this host, or has revoked it: "
    "'roster invite' on a server prints a new token for 'roster join'";
constexpr std::string_view not_certifiable =
    "a host's name must have 1 to 64 printable ASCII characters without spaces: "
    "set \"node\" in its roster.toml";

// The znode that reserves a name for one host.
std::string claim_of(const std::string& node) {
    return "names/" + escape_component(fold_case(node));
}

// The znode that says that a host is a sidecar. It has the host's key.
std::string sidecar_of(const std::string& node) {
    return "sidecars/" + escape_component(fold_case(node));
}

// The znodes that keep out a host that joins by itself. The shared secret admits by an address.
std::vector<std::string> revocations_of(const CertifiedHost& host) {
    std::vector<std::string> all{"revoked/" + escape_component("host " + fold_case(host.node))};
    if (host.role == HostRole::agent) return all;
    for (const auto& address : host.addresses)
        all.push_back("revoked/" + escape_component("server " + address));
    return all;
}

// Whether the revocation with this name also counts for the shared secret, which never expires.
bool bars_secret(std::string_view revocation, const config::ClusterConfig& cluster) {
    const auto text = coord::read_component(revocation).value_or("");
    const auto is_its_name = [&](const std::string& server) {
        return ("host " + fold_case(server) + ".").starts_with(text + ".");
    };
    return !text.starts_with("host ") || std::ranges::any_of(cluster.servers, is_its_name);
}

// A server that is known by a name can also be reached at its present address.
std::vector<std::string> addresses_of(HostRole role, const std::string& name, std::string from) {
    if (role == HostRole::agent || name.empty() || net::is_ip_address(name))
        return {std::move(from)};
    return {name, std::move(from)};
}

// Release 0.3.0 cannot read a token with several servers, nor use a server that has a name.
std::vector<std::string> inviting_servers(const Credentials& own,
                                          const config::ClusterConfig& cluster) {
    constexpr std::size_t servers_max = 5;
    std::vector<std::string> servers{own.address};
    if (net::is_ip_address(own.address)) return servers;
    for (const auto* list : {&cluster.servers, &own.servers}) {
        for (const auto& server : *list)
            if (servers.size() < servers_max && std::ranges::find(servers, server) == servers.end())
                servers.push_back(server);
    }
    return servers;
}

HostRole read_role(const JsonReader& in) {
    return in.text("role") == "server" ? HostRole::server : HostRole::agent;
}

std::string encode(const CurrentAuthority& current) {
    return json::serialize(json::object{{"key", current.key}, {"until", current.until_ms}});
}

coord::CreateOp create(std::string path, std::string data) {
    return {std::move(path),
            std::move(data),
            coord::CreateMode::persistent,
            {{coord::perm::all, coord::server_agent}}};
}

std::int64_t in_ms(std::chrono::milliseconds time) { return time.count(); }

}  // namespace

struct Admissions::Listed {
    CertifiedHost host;
    std::int64_t until_ms = 0;  // when its certificate expires
    std::string authority;      // the key that has signed it
    std::string key = {};       // its own: the znode's name
    std::int32_t version = 0;   // of the znode

    [[nodiscard]] std::string encode() const {
        return json::serialize(json::object{{"node", host.node},
                                            {"role", json::string(format(host.role))},
                                            {"member", fmt::format("{:016x}", host.member)},
                                            {"address", host.addresses.front()},
                                            {"until", until_ms},
                                            {"authority", authority}});
    }
    static Listed decode(std::string_view text) {
        boost::system::error_code malformed;
        const auto value = json::parse(text, malformed);
        std::string error;
        const JsonReader in(value, error);
        const auto member = in.text("member");
        Listed listed{{in.text("node"), read_role(in), 0, {in.text("address")}},
                      in.number("until"),
                      in.text("authority")};
        std::from_chars(member.data(), member.data() + member.size(), listed.host.member, 16);
        return listed;
    }
};

std::string authority_path(const std::string& cluster) { return "/roster/authority/" + cluster; }

std::string current_authority_path(const std::string& cluster) {
    return authority_path(cluster) + "/current";
}

CurrentAuthority decode_current_authority(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    std::string error;
    const JsonReader in(value, error);
    return {in.text("key"), in.number("until")};
}

bool is_certifiable(std::string_view node) {
    const auto is_plain = [](char c) { return c > ' ' && c < 127; };
    return !node.empty() && node.size() <= host_name_bytes_max &&
           std::all_of(node.begin(), node.end(), is_plain);
}

bool Admissions::describes(std::string_view listed, const coord::TlsPeer& certificate) {
    const auto host = Listed::decode(listed).host;
    const auto& uris = certificate.uris;
    const auto role = "roster:role:" + std::string(format(host.role));
    return certificate.common_name == host.node &&
           std::find(uris.begin(), uris.end(), role) != uris.end();
}

Admissions::Admissions(coord::Client& client,
                       const Credentials& credentials,
                       std::function<std::int64_t()> clock_ms,
                       config::ClusterConfig cluster)
    : client_(client),
      credentials_(credentials),
      clock_ms_(std::move(clock_ms)),
      cluster_(std::move(cluster)),
      root_(authority_path(credentials.authority_name())) {}

std::string Admissions::path(std::string_view below) const {
    return fmt::format("{}/{}", root_, below);
}

// The root's name comes from a new key, so no other client can have created it.
coord::Task<std::variant<std::monostate, Refusal>> Admissions::found(CertifiedHost self) {
    const auto key = key_of(credentials_.certificate);
    const auto parent = co_await client_.ensure_path("/roster/authority");
    if (!parent) co_return Refusal{std::string(no_answer)};
    std::vector<coord::Op> ops{create(root_, ""),
                               create(path("invitations"), ""),
                               create(path("names"), ""),
                               create(path("keys"), "")};
    auto made = co_await client_.multi(std::move(ops));
    if (!made) co_return Refusal{std::string(no_answer)};
    const auto authority = key_of(credentials_.authority.certificate);
    auto current = create(path("current"), encode(CurrentAuthority{authority}));
    current.acl.push_back({coord::perm::read, {"world", "anyone"}});
    ops = {std::move(current)};
    made = co_await client_.multi(std::move(ops));
    if (!made) co_return Refusal{std::string(no_answer)};
    const Listed listed{std::move(self), clock_ms_() + in_ms(certificate_lasts), authority, key};
    ops = {create(path(claim_of(listed.host.node)), key),
           create(path("keys/" + key), listed.encode())};
    made = co_await client_.multi(std::move(ops));
    if (!made) co_return Refusal{std::string(no_answer)};
    if (made->first_error() != Errc::node_exists) co_return std::monostate();
    const auto known = co_await client_.get_data(path("keys/" + key));
    const auto before = known ? Listed::decode(known->data) : listed;
    if (before.authority != authority ||
        before.host.addresses.front() != listed.host.addresses.front() ||
        before.host.member != listed.host.member)
        static_cast<void>(
            co_await client_.set_data(path("keys/" + key), listed.encode(), known->stat.version));
    co_return std::monostate();
}

coord::Task<std::optional<std::size_t>> Admissions::forget_invitations(std::int64_t before_ms) {
    const auto all = co_await client_.get_children(path("invitations"));
    if (!all) co_return std::nullopt;
    std::size_t left = 0;
    for (const auto& name : all->names) {
        const auto one = path("invitations/" + name);
        const auto found = co_await client_.get_data(one);
        const bool is_old = found && decode_invitation(found->data).until_ms < before_ms;
        left += is_old ? 0 : 1;
        if (is_old) static_cast<void>(co_await client_.remove(one));
    }
    co_return left;
}

coord::Task<std::variant<JoinToken, Refusal>> Admissions::invite(InvitationTerms terms) {
    const auto role = terms.role;
    const auto open = co_await forget_invitations(clock_ms_());
    if (!open) co_return Refusal{std::string(no_answer)};
    if (*open >= invitations_max)
        co_return Refusal{"there are 1000 open invitations: 'roster invite list' shows them"};
    JoinToken token{role,
                    key_of(credentials_.authority.certificate).substr(0, 2 * token_part_bytes),
                    make_secret(),
                    connect_string(inviting_servers(credentials_, cluster_))};
    const Invitation invitation{
        role, clock_ms_() + in_ms(terms.lasts), terms.hosts, 0, {}, terms.by};
    std::vector<coord::Op> ops{
        create(path("invitations/" + hash_of(token.secret)), encode(invitation))};
    const auto made = co_await client_.multi(std::move(ops));
    if (!made || made->first_error() != Errc::ok) co_return Refusal{std::string(no_answer)};
    coord::logger("agent.authority")
        .info("host invited role={} hosts={}", format(role), terms.hosts);
    co_return token;
}

coord::Task<std::variant<std::vector<Invitation>, Refusal>> Admissions::invitations() {
    const auto all = co_await client_.get_children(path("invitations"));
    if (!all) co_return Refusal{std::string(no_answer)};
    std::vector<std::string> paths;
    for (const auto& name : all->names) paths.push_back(path("invitations/" + name));
    const auto found = co_await client_.get_data_of(std::move(paths));
    if (!found) co_return Refusal{std::string(no_answer)};
    std::vector<Invitation> open;
    for (std::size_t i = 0; i < found->size(); ++i) {
        auto invitation = found->at(i) ? decode_invitation(found->at(i)->data) : Invitation();
        invitation.id = invitation_id(all->names[i]);
        if (invitation.until_ms >= clock_ms_()) open.push_back(std::move(invitation));
    }
    std::sort(open.begin(), open.end(), [](const auto& a, const auto& b) {
        return a.until_ms < b.until_ms;
    });
    co_return open;
}

coord::Task<std::variant<std::monostate, Refusal>> Admissions::revoke_invitation(std::string id) {
    const auto all = co_await client_.get_children(path("invitations"));
    if (!all) co_return Refusal{std::string(no_answer)};
    const auto name = std::find_if(all->names.begin(), all->names.end(), [&id](const auto& hash) {
        return invitation_id(hash) == id;
    });
    if (name == all->names.end())
        co_return Refusal{"there is no such invitation: see 'roster invite list'", true};
    const auto removed = co_await client_.remove(path("invitations/" + *name));
    if (!removed && removed.error() != Errc::no_node) co_return Refusal{std::string(no_answer)};
    co_return std::monostate();
}

bool Admissions::has_attempts(const std::string& from) {
    const auto minute = clock_ms_() / 60'000;
    if (std::exchange(minute_, minute) != minute || failures_.size() >= addresses_max)
        failures_.clear();
    const auto found = failures_.find(from);
    return found == failures_.end() || found->second < attempts_per_minute;
}

coord::Task<std::string> Admissions::answer(std::string request, std::string from) {
    if (!has_attempts(from)) {
        co_return encode(
            refuse_host("too many failed attempts from " + from + ": try again in a minute"));
    }
    auto asked = decode_join_request(request);
    auto answer = refuse_host("the request is malformed: " + asked.error);
    if (asked.value) answer = co_await judge(std::move(*asked.value), from);
    if (!answer.refusal.empty()) {
        ++failures_[from];
        coord::logger("agent.authority")
            .warn("host refused from={} why=\"{}\"", from, answer.refusal);
    }
    co_return encode(answer);
}

coord::Task<JoinAnswer> Admissions::judge(JoinRequest request, std::string from) {
    // The certificate and the other hosts need an address that means the same everywhere.
    if (from.find('%') != std::string::npos)
        co_return refuse_host("this host uses a link-local address: " + from +
                              "; give it an address that all hosts can reach");
    const auto key = requested_key(request.certificate);
    if (!key) co_return refuse_host("the request for a certificate is malformed");
    if (!request.proof.empty()) co_return co_await admit_server(request, *key, std::move(from));
    bool is_new = !request.secret.empty();
    // A sidecar shows its token at each renewal, because the cluster may have forgotten it.
    if (is_new && request.is_sidecar) {
        const auto known = co_await client_.get_data(path("keys/" + *key));
        is_new = !known;
    }
    if (!is_new) co_return co_await renew(std::move(request), *key, std::move(from));
    const auto own = std::make_shared<coord::Awaited<bool>>(client_.io());
    if (const auto earlier = std::exchange(last_admission_, own)) co_await earlier->wait();
    auto answer = co_await admit(std::move(request), *key, std::move(from));
    own->set(true);
    co_return answer;
}

coord::Task<JoinAnswer> Admissions::renew(JoinRequest request, std::string key, std::string from) {
    const auto found = co_await client_.get_data(path("keys/" + key));
    if (!found && found.error() != Errc::no_node) co_return defer_host(no_answer);
    if (!found) co_return refuse_host(not_admitted);
    auto listed = Listed::decode(found->data);
    listed.version = found->stat.version;
    if (clock_ms_() > listed.until_ms + in_ms(renewal_after_expiry_max)) {
        co_return refuse_host(
            "this host's certificate expired more than 90 days ago: 'roster members "
            "revoke " +
            listed.host.node + "' and 'roster invite' let it join again");
    }
    auto& host = listed.host;
    host.addresses = addresses_of(host.role, host.addresses.front(), std::move(from));
    co_return co_await certify(std::move(request), std::move(key), std::move(listed));
}

// The server is new, or has lost its data. Then its former key goes.
coord::Task<JoinAnswer>
Admissions::admit_server(JoinRequest request, std::string key, std::string from) {
    const auto own_key = key_of(credentials_.certificate);
    auto why = co_await refuse_stranger(client_.io(), cluster_, own_key, request, from);
    if (!why.empty()) co_return refuse_host(why);
    if (!is_certifiable(request.node)) co_return refuse_host(not_certifiable);
    if (request.member == 0) co_return refuse_host("the request lacks the server's id");
    const auto& name = request.address;
    Listed listed{{request.node,
                   HostRole::server,
                   request.member,
                   addresses_of(HostRole::server, name, from)},
                  0,
                  {},
                  key};
    const auto synced = co_await client_.sync(root_);
    const auto all = co_await list();
    if (!synced || !all) co_return refuse_host(no_answer);
    for (const auto& revocation : revocations_of(listed.host)) {
        const auto revoked = co_await client_.get_data(path(revocation));
        if (revoked)
            co_return refuse_host(
                name + " was revoked: only a token of 'roster invite --server' lets it in again");
        if (revoked.error() != Errc::no_node) co_return refuse_host(no_answer);
    }
    std::vector<coord::Op> ops;
    for (const auto& former : *all) {
        if (former.host.role != HostRole::server || former.host.addresses.front() != name) continue;
        ops.emplace_back(coord::RemoveOp{path(claim_of(former.host.node))});
        ops.emplace_back(coord::RemoveOp{path("keys/" + former.key)});
    }
    why = co_await enter(listed, std::move(ops));
    if (!why.empty()) co_return refuse_host(why);
    auto answer = co_await certify(std::move(request), std::move(key), std::move(listed));
    answer.proof = prove_server(read_secret(cluster_.secret_file).value.value_or(""), own_key);
    co_return answer;
}

coord::Task<JoinAnswer> Admissions::refuse_used(Invitation invitation) {
    auto users = std::to_string(invitation.hosts) + " hosts, all that it is for";
    if (invitation.hosts == 1) {
        const auto user = co_await client_.get_data(path("keys/" + invitation.key));
        users = "another host";
        if (user)
            users +=
                ", " + Listed::decode(user->data).host.node + ": revoke it if you do not know it";
    }
    co_return refuse_host("this token has been used by " + users +
                          ". 'roster invite' prints a new one");
}

coord::Task<std::string> Admissions::enter_invited(Listed listed,
                                                   coord::SetDataOp use,
                                                   coord::Stat invitation,
                                                   bool is_sidecar) {
    const auto& host = listed.host;
    std::vector<coord::Op> ops{std::move(use)};
    for (const auto& revocation : revocations_of(host)) {
        const auto revoked = co_await client_.get_data(path(revocation));
        if (!revoked && revoked.error() != Errc::no_node) co_return std::string(no_answer);
        if (!revoked) continue;
        if (revoked->stat.czxid > invitation.czxid && (is_sidecar || host.role == HostRole::server))
            co_return std::string(not_admitted);
        ops.emplace_back(coord::RemoveOp{path(revocation)});
    }
    co_await forget_sidecar(host.node, std::numeric_limits<std::int64_t>::max());
    if (is_sidecar && host.role == HostRole::agent) {
        std::vector<coord::Op> parent{create(path("sidecars"), "")};
        static_cast<void>(co_await client_.multi(std::move(parent)));
        // Fails with the name's claim if the name is taken.
        ops.emplace_back(create(path(sidecar_of(host.node)), listed.key));
    }
    co_return co_await enter(listed, std::move(ops));
}

coord::Task<std::string> Admissions::enter(Listed listed, std::vector<coord::Op> also) {
    const auto& host = listed.host;
    also.emplace_back(create(path(claim_of(host.node)), listed.key));
    also.emplace_back(create(path("keys/" + listed.key), listed.encode()));
    const auto made = co_await client_.multi(std::move(also));
    if (made && made->first_error() == Errc::node_exists) {
        co_return "the cluster has a host named " + host.node +
            ": set another \"node\" in this host's roster.toml, or run 'roster members revoke " +
            host.node + "' there if it is gone, and join with a new token";
    }
    if (!made || made->first_error() != Errc::ok) co_return std::string(no_answer);
    coord::logger("agent.authority")
        .info("host admitted node={} role={} address={}",
              host.node,
              format(host.role),
              host.addresses.front());
    co_return std::string();
}

coord::Task<JoinAnswer> Admissions::admit(JoinRequest request, std::string key, std::string from) {
    const auto where = path("invitations/" + hash_of(request.secret));
    const auto found = co_await client_.get_data(where);
    if (!found && found.error() != Errc::no_node) co_return refuse_host(no_answer);
    auto invitation = found ? decode_invitation(found->data) : Invitation();
    if (invitation.until_ms < clock_ms_())
        co_return refuse_host(
            "this token has expired or was revoked: 'roster invite' prints a new one");
    const auto known = co_await client_.get_data(path("keys/" + key));
    if (!known && known.error() != Errc::no_node) co_return refuse_host(no_answer);
    const bool asks_again = invitation.key == key || (known && invitation.hosts > 1);
    if (!asks_again && invitation.used >= invitation.hosts)
        co_return co_await refuse_used(invitation);
    if (!is_certifiable(request.node)) co_return refuse_host(not_certifiable);
    if (invitation.role == HostRole::server && request.member == 0)
        co_return refuse_host("the request lacks the server's id");
    Listed listed{{request.node,
                   invitation.role,
                   request.member,
                   addresses_of(invitation.role, request.address, from)},
                  0,
                  {},
                  key};
    if (asks_again) {
        if (!known) co_return refuse_host(not_admitted);
        listed.version = known->stat.version;
        const auto& node = Listed::decode(known->data).host.node;
        if (node != request.node)
            co_return refuse_host("this host has been admitted under the name " + node);
    } else if (known) {
        co_return refuse_host(fmt::format(
            "an earlier 'roster join' of this host has taken the name {0}: repeat it with the same "
            "token, or run 'roster members revoke {0}' on a server, and then 'roster invite' for a "
            "new token",
            Listed::decode(known->data).host.node));
    } else {
        if (++invitation.used == invitation.hosts) invitation.key = key;
        coord::SetDataOp use{where, encode(invitation), found->stat.version};
        const auto why =
            co_await enter_invited(listed, std::move(use), found->stat, request.is_sidecar);
        if (!why.empty()) co_return refuse_host(why);
    }
    co_return co_await certify(std::move(request), std::move(key), std::move(listed));
}

coord::Task<JoinAnswer> Admissions::certify(JoinRequest request, std::string key, Listed listed) {
    const auto now = clock_ms_();
    auto certificate = issue(credentials_.authority, request.certificate, listed.host, now);
    assert(certificate);
    listed.until_ms = now + in_ms(certificate_lasts);
    listed.authority = key_of(credentials_.authority.certificate);
    // Another server may have answered in the meantime, with a certificate of the next authority.
    const auto noted =
        co_await client_.set_data(path("keys/" + key), listed.encode(), listed.version);
    if (noted.error() == Errc::no_node) co_return refuse_host(not_admitted);
    if (!noted) co_return defer_host(no_answer);
    JoinAnswer answer;
    answer.role = listed.host.role;
    answer.certificate = std::move(*certificate);
    answer.authority = credentials_.authority.certificate;
    answer.address = listed.host.addresses.front();
    answer.servers = credentials_.servers;
    answer.standbys = credentials_.standbys;
    co_return answer;
}

coord::Task<std::optional<std::vector<Admissions::Listed>>> Admissions::list() {
    const auto keys = co_await client_.get_children(path("keys"));
    if (!keys) co_return std::nullopt;
    std::vector<std::string> paths;
    for (const auto& key : keys->names) paths.push_back(path("keys/" + key));
    const auto found = co_await client_.get_data_of(std::move(paths));
    if (!found) co_return std::nullopt;
    std::vector<Listed> all;
    for (std::size_t i = 0; i < found->size(); ++i) {
        const auto& host = found->at(i);
        if (!host && host.error() != Errc::no_node) co_return std::nullopt;
        if (!host) continue;  // It has just been revoked.
        all.push_back(Listed::decode(host->data));
        all.back().key = keys->names[i];
    }
    co_return all;
}

coord::Task<std::variant<Admissions::Listed, Refusal>> Admissions::find(const std::string& node) {
    const auto key = co_await client_.get_data(path(claim_of(node)));
    if (!key && key.error() == Errc::no_node)
        co_return Refusal{"the cluster has admitted no host named " + node, true};
    if (!key) co_return Refusal{std::string(no_answer)};
    const auto found = co_await client_.get_data(path("keys/" + key->data));
    if (!found) co_return Refusal{std::string(no_answer)};
    auto host = Listed::decode(found->data);
    host.key = key->data;
    co_return host;
}

coord::Task<std::variant<HostRole, Refusal>> Admissions::remove(const Listed& host,
                                                                std::vector<coord::Op> also) {
    also.emplace_back(coord::RemoveOp{path(claim_of(host.host.node))});
    also.emplace_back(coord::RemoveOp{path("keys/" + host.key)});
    const auto done = co_await client_.multi(std::move(also));
    if (!done || done->first_error() != Errc::ok) co_return Refusal{std::string(no_answer)};
    coord::logger("agent.authority").warn("host revoked node={}", host.host.node);
    co_return host.host.role;
}

coord::Task<std::variant<HostRole, Refusal>>
Admissions::revoke(std::string node, coord::MembershipAnswer core, Replace replace) {
    const auto found = co_await find(node);
    if (const auto* refusal = std::get_if<Refusal>(&found)) co_return *refusal;
    const auto& host = std::get<Listed>(found);
    const auto no_room = co_await make_room_to_revoke(host.host);
    if (!no_room.empty()) co_return Refusal{no_room};
    std::vector<coord::Op> ops;
    if (host.host.role == HostRole::agent) {
        const bool is_noted = co_await note_revoked(host.host);
        if (!is_noted) co_return Refusal{std::string(no_answer)};
        co_return co_await remove(host, std::move(ops));
    }
    if (host.key == key_of(credentials_.certificate))
        co_return Refusal{"this is " + node + " itself: run the command on another server"};
    if (core.servers.empty()) co_return Refusal{std::string(no_answer)};
    // Only the id names the host's server: another host may have the same address.
    const auto is_its = [&host](const coord::ListedServer& one) {
        return one.member == host.host.member && one.role != coord::ListedServer::Role::waiting;
    };
    if (std::any_of(core.servers.begin(), core.servers.end(), is_its)) {
        co_return Refusal{fmt::format(
            "{} is still a server of the core: run 'roster servers remove {:016x}' first",
            node,
            host.host.member)};
    }
    auto next = co_await begin_change(std::move(replace), host.key);
    if (const auto* refusal = std::get_if<Refusal>(&next)) co_return *refusal;
    const bool is_noted = co_await note_revoked(host.host);
    if (!is_noted) co_return Refusal{std::string(no_answer)};
    ops.push_back(std::get<coord::Op>(std::move(next)));
    auto done = co_await remove(host, std::move(ops));
    if (std::holds_alternative<HostRole>(done)) co_await forget_tokens();
    co_return done;
}

coord::Task<std::variant<std::monostate, Refusal>> Admissions::replace_authority(Replace replace) {
    auto next = co_await begin_change(std::move(replace), std::string());
    if (const auto* refusal = std::get_if<Refusal>(&next)) co_return *refusal;
    std::vector<coord::Op> ops{std::get<coord::Op>(std::move(next))};
    const auto done = co_await client_.multi(std::move(ops));
    if (!done || done->first_error() != Errc::ok) co_return Refusal{std::string(no_answer)};
    co_await forget_tokens();
    co_return std::monostate();
}

coord::Task<std::optional<std::map<std::string, coord::Stat>>>
Admissions::stat_children(std::string below) {
    const auto children = co_await client_.get_children(path(below));
    if (!children) co_return std::nullopt;
    std::vector<std::string> paths;
    for (const auto& name : children->names) paths.push_back(path(below) + "/" + name);
    const auto found = co_await client_.get_data_of(paths);
    if (!found) co_return std::nullopt;
    std::map<std::string, coord::Stat> stats;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        const auto& one = found->at(i);
        if (!one && one.error() != Errc::no_node) co_return std::nullopt;
        if (one) stats.emplace(paths[i], one->stat);
    }
    co_return stats;
}

// A revocation bars only the invitations that are older than it; see enter_invited().
coord::Task<std::string> Admissions::make_room_to_revoke(CertifiedHost host) {
    constexpr std::size_t removals_at_once = 500;
    const auto fits = [&](std::size_t count) {
        return count + revocations_of(host).size() <= revocations_max;
    };
    const auto parent = co_await client_.exists(path("revoked"));
    if (!parent) co_return std::string(parent.error() == Errc::no_node ? "" : no_answer);
    if (fits(static_cast<std::size_t>(parent->num_children))) co_return std::string();
    const auto revocations = co_await stat_children("revoked");
    const auto open = co_await forget_invitations(clock_ms_());
    const auto invitations = co_await stat_children("invitations");
    if (!revocations || !open || !invitations) co_return std::string(no_answer);
    const auto name_of = [](const std::string& znode) {
        return znode.substr(znode.rfind('/') + 1);
    };
    const auto oldest = std::ranges::min_element(
        *invitations, {}, [](const auto& one) { return one.second.czxid; });
    const bool has_invitation = oldest != invitations->end();
    std::vector<coord::Op> ops;
    for (const auto& [znode, stat] : *revocations) {
        const bool bars_token = has_invitation && stat.czxid > oldest->second.czxid;
        if (!bars_token && !bars_secret(name_of(znode), cluster_))
            ops.emplace_back(coord::RemoveOp{znode});
    }
    const auto left = revocations->size() - ops.size();
    while (!ops.empty()) {
        const auto from =
            ops.end() - static_cast<std::ptrdiff_t>(std::min(ops.size(), removals_at_once));
        std::vector<coord::Op> some(from, ops.end());
        ops.erase(from, ops.end());
        const auto done = co_await client_.multi(std::move(some));
        if (!done || done->first_error() != Errc::ok) co_return std::string(no_answer);
    }
    if (fits(left)) co_return std::string();
    auto why =
        fmt::format("the cluster cannot keep more than {} revoked names out", revocations_max);
    if (has_invitation) {
        why +=
            ", and an open invitation would let them in again: first run 'roster invite revoke " +
            invitation_id(name_of(oldest->first)) + "'";
    }
    co_return why;
}

coord::Task<bool> Admissions::note_revoked(CertifiedHost host) {
    auto znodes = revocations_of(host);
    znodes.insert(znodes.begin(), "revoked");
    for (const auto& znode : znodes) {
        std::vector<coord::Op> ops{create(path(znode), "")};
        const auto made = co_await client_.multi(std::move(ops));
        if (!made) co_return false;
        if (made->first_error() != Errc::ok && made->first_error() != Errc::node_exists)
            co_return false;
    }
    co_return true;
}

coord::Task<void> Admissions::forget_sidecar(std::string node, std::int64_t admitted_before_ms) {
    const auto key = co_await client_.get_data(path(sidecar_of(node)));
    if (!key) co_return;
    std::vector<coord::Op> ops{coord::RemoveOp{path(sidecar_of(node))}};
    const auto found = co_await client_.get_data(path("keys/" + key->data));
    if (!found && found.error() != Errc::no_node) co_return;
    if (found) {  // Otherwise it was revoked.
        const auto listed = Listed::decode(found->data);
        if (listed.until_ms - in_ms(certificate_lasts) >= admitted_before_ms) co_return;
        const auto here = co_await client_.get_data(node_path(listed.host.node));
        if (here || here.error() != Errc::no_node) co_return;
        ops.emplace_back(coord::RemoveOp{path(claim_of(node))});
        ops.emplace_back(coord::RemoveOp{path("keys/" + key->data), found->stat.version});
    }
    static_cast<void>(co_await client_.multi(std::move(ops)));
}

// One that has just been admitted has had no time to connect.
coord::Task<void> Admissions::forget_sidecars() {
    const auto sidecars = co_await client_.get_children(path("sidecars"));
    if (!sidecars || sidecars->names.empty()) co_return;
    const auto hosts = co_await client_.get_children(std::string(hosts_root));
    if (!hosts) co_return;
    std::set<std::string> known;
    for (const auto& name : hosts->names)
        known.insert(fold_case(coord::read_component(name).value_or("")));
    const auto before_ms = clock_ms_() - in_ms(std::chrono::minutes(1));
    for (const auto& name : sidecars->names) {
        const auto node = coord::read_component(name).value_or("");
        if (!known.contains(node)) co_await forget_sidecar(node, before_ms);
    }
}

// Old tokens name the former authority.
coord::Task<void> Admissions::forget_tokens() {
    static_cast<void>(co_await forget_invitations(std::numeric_limits<std::int64_t>::max()));
}

coord::Task<std::variant<coord::Op, Refusal>> Admissions::begin_change(Replace replace,
                                                                       std::string revoked) {
    const auto all = co_await list();
    if (!all) co_return Refusal{std::string(no_answer)};
    const auto authority = key_of(credentials_.authority.certificate);
    std::vector<std::string> servers;
    for (const auto& one : *all) {
        if (one.key == revoked || one.host.role == HostRole::agent) continue;
        if (credentials_.authority.former && one.authority != authority) {
            co_return Refusal{"the cluster's authority is being replaced already, and " +
                              one.host.node +
                              " has not followed: start it, or remove and revoke it first"};
        }
        servers.push_back(one.key);
    }
    const auto next = replace(std::move(servers));
    const CurrentAuthority current{key_of(next.certificate),
                                   clock_ms_() + in_ms(authority_followed)};
    co_return coord::SetDataOp{path("current"), encode(current)};
}

coord::Task<AuthorityChange> Admissions::find_change() {
    const auto found = co_await client_.get_data(path("current"));
    const auto current = found ? decode_current_authority(found->data) : CurrentAuthority();
    if (current.until_ms == 0) co_return AuthorityChange();
    const auto all = co_await list();
    if (!all) co_return AuthorityChange();
    AuthorityChange change{{}, current.until_ms};
    for (const auto& one : *all) {
        if (one.authority != current.key) change.late.push_back(one.host.node);
    }
    std::sort(change.late.begin(), change.late.end());
    co_return change;
}

coord::Task<void> Admissions::end_change() {
    const auto found = co_await client_.get_data(path("current"));
    const CurrentAuthority current{key_of(credentials_.authority.certificate)};
    if (!found || decode_current_authority(found->data).key != current.key) co_return;
    const auto change = co_await find_change();
    if (change.until_ms == 0) co_return;
    if (!change.late.empty() && clock_ms_() < change.until_ms) co_return;
    for (const auto& node : change.late) {
        const auto host = co_await find(node);
        const auto* listed = std::get_if<Listed>(&host);
        if (listed != nullptr && listed->authority != current.key)
            static_cast<void>(co_await remove(*listed, std::vector<coord::Op>()));
    }
    const auto ended =
        co_await client_.set_data(path("current"), encode(current), found->stat.version);
    if (ended) coord::logger("agent.authority").info("the former authority is no longer accepted");
}

}  // namespace agent::authority
