#include "agent/cluster/authority/admissions.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/disposable_hosts.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/host_token_store.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/replaced_servers.hpp"
#include "agent/cluster/authority/revocations.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/async.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

constexpr const char* many_join = "other hosts are joining at this moment: try again";
constexpr std::size_t addresses_max = 1000;  // with failed attempts
constexpr const char* not_admitted =
    "the cluster has not admitted this host, or has revoked it: "
    "'roster invite' on a server prints a new token for 'roster join'";
constexpr const char* revoked_host = "this host was revoked: to bring it back, run 'roster invite' "
                                     "on a server, and 'roster join' here";
constexpr const char* not_certifiable =
    "a host's name must have 1 to 64 printable ASCII characters without spaces: "
    "set \"node\" in its roster.toml";

constexpr const char* replaced_server =
    "this server was replaced: wipe its data directory, which has the key of the cluster's "
    "certificate authority";

// A server that is known by a name can also be reached at its present address.
std::vector<std::string> addresses_of(HostRole role, const std::string& name, std::string from) {
    if (role == HostRole::agent || name.empty() || net::is_ip_address(name))
        return {std::move(from)};
    return {name, std::move(from)};
}

}  // namespace

AdmittedHost Admissions::Applicant::as(HostRole role) const {
    return {.host = {request.node, role, request.member, addresses_of(role, request.address, from)},
            .authority = {},
            .key = key,
            .version = known ? known->version : 0,
            .token = known && role == HostRole::agent ? known->token : std::string()};
}

bool Admissions::has_attempts(const std::string& from) {
    const auto minute = tree_.clock_ms() / 60'000;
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
    // During an outage all hosts ask. If they waited, all would be renewed when the core is back.
    const bool is_of_member = asked.value && !asked.value->saved_authority.empty();
    if (is_of_member && tree_.client.state() != coord::SessionState::connected)
        co_return encode(defer_host(no_answer));
    if (asked.value && !is_of_member && in_line_ >= hosts_in_line_max)
        co_return encode(defer_host(many_join));
    Applicant host{asked.value.value_or(JoinRequest()), from};
    auto answer = refuse_host("the request is malformed: " + asked.error);
    in_line_ += is_of_member ? 0 : 1;
    if (asked.value) answer = co_await judge(host);
    in_line_ -= is_of_member ? 0 : 1;
    if (is_of_member && !answer.refusal.empty() && !answer.waits)
        answer = co_await name_end(host, std::move(answer));
    if (!answer.refusal.empty() && !answer.waits) {
        ++failures_[from];
        coord::logger("agent.authority")
            .warn("host refused from={} why=\"{}\"", from, answer.refusal);
    }
    const auto who = host.request.node.substr(0, host_name_bytes_max) + " at " + from;
    if (answer.refusal.empty())
        token_watch_.note_admitted(who, std::chrono::steady_clock::now());
    else if (host.is_genuine && answer.refusal != no_answer && answer.refusal != many_join)
        token_watch_.note_refused(who, answer.refusal, std::chrono::steady_clock::now());
    co_return encode(answer);
}

// The request is signed with the key, so no stranger learns which names were revoked.
coord::Task<JoinAnswer> Admissions::name_end(Applicant& host, JoinAnswer refusal) {
    if (host.key.empty()) co_return refusal;
    const bool is_revoked = co_await was_revoked(tree_, host.request.node, host.key);
    const auto replaced = co_await tree_.client.get_data(tree_.path("replaced/" + host.key));
    if (is_revoked) {
        refusal.refusal = revoked_host;
        host.is_genuine = false;  // The operator knows.
    } else if (replaced && !host.known) {
        refusal.refusal = replaced_server;
        refusal.may_return = !AdmittedHost::decode(replaced->data).is_retired;
    }
    refusal.is_unlisted = refusal.is_unlisted || is_revoked || (replaced && !host.known) ||
                          (host.is_genuine && !host.known);
    co_return refusal;
}

coord::Task<JoinAnswer> Admissions::judge(Applicant& host) {
    const auto& request = host.request;
    // The certificate and the other hosts need an address that means the same everywhere.
    if (host.from.find('%') != std::string::npos)
        co_return refuse_host("this host uses a link-local address: " + host.from +
                              "; give it an address that all hosts can reach");
    host.key = requested_key(request.certificate).value_or("");
    if (host.key.empty()) co_return refuse_host("the request for a certificate is malformed");
    const auto known = co_await tree_.client.get_data(tree_.path("keys/" + host.key));
    if (!known && known.error() != coord::Errc::no_node) co_return defer_host(no_answer);
    if (known) {
        host.known = AdmittedHost::decode(known->data);
        host.known->key = host.key;
        host.known->version = known->stat.version;
    }
    if (request.secret == no_invitation)
        co_return refuse_host("this server has no connection to the core, and asks for the reason");
    // A sidecar shows its token at each renewal, because the cluster may have forgotten it.
    const bool awaits_proof = !request.proof.empty() && request.saved_authority.empty();
    const bool is_renewal = request.is_sidecar && known && !awaits_proof;
    if (is_renewal || (request.secret.empty() && request.proof.empty()))
        co_return co_await renew(host);
    const auto admitted = co_await admit(host);
    if (const auto* refusal = std::get_if<JoinAnswer>(&admitted)) co_return *refusal;
    auto answer = co_await certify(request, std::get<AdmittedHost>(admitted));
    if (request.proof.empty() || !answer.refusal.empty()) co_return answer;
    const auto secret = read_secret(tree_.cluster.secret_file).value;
    const auto own_key = key_of(tree_.credentials.certificate);
    if (secret)
        answer.proof = (request.terms.empty() ? prove_server : sign_server)(*secret, own_key);
    co_return answer;
}

coord::Task<Admissions::Admitted> Admissions::admit(Applicant& host) {
    if (!host.request.terms.empty()) co_return co_await admit_by_host_token(host);
    if (!host.request.proof.empty()) co_return co_await admit_server(host);
    const auto own = std::make_shared<coord::Awaited<bool>>(tree_.client.io());
    if (const auto earlier = std::exchange(last_admission_, own)) co_await earlier->wait();
    auto admitted = co_await admit_invited(host);
    own->set(true);
    co_return admitted;
}

coord::Task<JoinAnswer> Admissions::renew(const Applicant& host) {
    if (!host.known) {
        auto refusal = refuse_host(not_admitted);
        refusal.is_unlisted = true;
        co_return refusal;
    }
    auto listed = *host.known;
    if (tree_.clock_ms() > listed.until_ms + in_ms(renewal_after_expiry_max)) {
        co_return refuse_host(
            "this host's certificate expired more than 90 days ago: 'roster members "
            "revoke " +
            listed.host.node + "' and 'roster invite' let it join again");
    }
    auto& addresses = listed.host.addresses;
    addresses = addresses_of(listed.host.role, addresses.front(), host.from);
    co_return co_await certify(host.request, std::move(listed));
}

// `all` are the listed hosts.
coord::Task<std::string> Admissions::refuse_server(AdmittedHost listed,
                                                   std::vector<AdmittedHost> all) {
    const auto& name = listed.host.addresses.front();
    const bool has_entry = is_known_by_entry(tree_.cluster, name);
    auto revocations = revocations_of(listed.host);
    if (!has_entry) revocations.resize(1);  // Another machine may get the address.
    for (const auto& revocation : revocations) {
        const auto revoked = co_await tree_.client.exists(tree_.path(revocation));
        if (revoked)
            co_return (has_entry ? name : listed.host.node) +
                " was revoked: only a token from 'roster invite --server' lets it in again";
        if (revoked.error() != coord::Errc::no_node) co_return no_answer;
    }
    const auto has_name = [&](const AdmittedHost& one) {
        return one.host.role == HostRole::server && one.host.addresses.front() == name;
    };
    if (tree_.cluster.voters == 0 || (has_entry && std::ranges::any_of(all, has_name)))
        co_return std::string();
    const auto is_distrusted = co_await is_secret_distrusted(tree_);
    if (!is_distrusted) co_return no_answer;
    co_return *is_distrusted ? secret_is_distrusted : "";
}

// The server is new, or has lost its data. Then its former key goes.
coord::Task<Admissions::Admitted> Admissions::admit_server(Applicant& host) {
    auto& request = host.request;
    const auto& cluster = tree_.cluster;
    auto why = refuse_stranger(cluster, key_of(tree_.credentials.certificate), request);
    host.is_genuine = why.empty();
    if (why.empty())
        why = co_await refuse_place(tree_.client.io(), cluster, request.address, host.from);
    if (!why.empty()) co_return refuse_host(why);
    if (!is_known_by_entry(cluster, request.address)) request.address.clear();
    if (!is_certifiable(request.node)) co_return refuse_host(not_certifiable);
    if (request.member == 0) co_return refuse_host("the request lacks the server's id");
    const auto listed = host.as(HostRole::server);
    const auto synced = co_await tree_.client.sync(tree_.root);
    const auto all = co_await tree_.list();
    if (!synced || !all) co_return refuse_host(no_answer);
    why = co_await refuse_server(listed, *all);
    if (!why.empty()) co_return refuse_host(why);
    std::vector<coord::Op> ops;
    for (const auto& former : *all) {
        if (former.host.role != HostRole::server || former.key == host.key) continue;
        if (former.host.addresses.front() != listed.host.addresses.front()) {
            if (cluster.voters == 0 || fold_case(former.host.node) != fold_case(request.node))
                continue;
            const bool is_here = co_await tree_.has_session(former.host.node);
            if (is_here) co_return defer_host("the server " + former.host.node + " is running");
        }
        const auto delisting = co_await delist_server(tree_, former);
        ops.insert(ops.end(), delisting.begin(), delisting.end());
    }
    co_return co_await enter(host, listed, std::move(ops));
}

coord::Task<Admissions::Admitted> Admissions::admit_by_host_token(Applicant& host) {
    const auto& request = host.request;
    const auto terms = parse_terms(request.terms);
    const auto secret = read_secret(tree_.cluster.secret_file).value;
    if (!secret) co_return refuse_host("it has no usable cluster.secret_file to check the token");
    const auto own_key = key_of(tree_.credentials.certificate);
    if (!terms ||
        !is_same_proof(request.proof,
                       prove_request(make_host_token(*secret, *terms).secret, own_key, request)))
        co_return refuse_host("the token was not made from its cluster.secret_file");
    host.is_genuine = true;
    const auto why = co_await refuse_host_token(tree_, *terms);
    if (!why.empty()) co_return refuse_host(why);
    if (!is_certifiable(request.node)) co_return refuse_host(not_certifiable);
    if (host.known && host.known->host.role == HostRole::server)
        co_return refuse_host("this host has been admitted as a server");
    auto listed = host.as(HostRole::agent);
    if (host.known) co_return co_await enter(host, std::move(listed), std::vector<coord::Op>());
    if (terms->is_disposable) listed.token = terms->name;
    co_await note_host_token(tree_, *terms);
    const coord::Zxid before_all{};
    co_return co_await enter_invited(host, std::move(listed), std::vector<coord::Op>(), before_all);
}

coord::Task<JoinAnswer> Admissions::refuse_used(Invitation invitation) {
    auto users = std::to_string(invitation.hosts) + " hosts, which is its limit";
    if (invitation.hosts == 1) {
        const auto user = co_await tree_.client.get_data(tree_.path("keys/" + invitation.key));
        users = "another host";
        if (user)
            users += ", " + AdmittedHost::decode(user->data).host.node +
                     ": revoke that host if you do not know it";
    }
    co_return refuse_host("this token has been used by " + users +
                          ". 'roster invite' prints a new one");
}

coord::Task<Admissions::Admitted> Admissions::enter_invited(const Applicant& host,
                                                            AdmittedHost listed,
                                                            std::vector<coord::Op> also,
                                                            coord::Zxid made_at) {
    const auto& node = listed.host.node;
    const bool is_agent = listed.host.role == HostRole::agent;
    const bool is_disposable = !listed.token.empty();
    const bool is_marked = is_agent && (host.request.is_sidecar || is_disposable);
    for (const auto& revocation : revocations_of(listed.host)) {
        const auto revoked = co_await tree_.client.exists(tree_.path(revocation));
        if (!revoked && revoked.error() != coord::Errc::no_node) co_return refuse_host(no_answer);
        if (!revoked) continue;
        if (revoked->czxid > made_at && (is_marked || !is_agent))
            co_return refuse_host(not_admitted);
        // Only an operator's invitation opens the name to disposable hosts and servers again.
        if (host.request.terms.empty()) also.emplace_back(coord::RemoveOp{tree_.path(revocation)});
    }
    // A machine that has lost its name to a new one does not take it back.
    const bool is_back = !host.request.saved_authority.empty();
    auto successor = listed;
    if (is_back) successor.token.clear();
    const bool is_free = co_await free_name(tree_, std::move(successor));
    if (!is_free) co_return defer_host("another machine named " + node + " still has its session");
    if (is_back) {
        const auto holder = co_await tree_.client.exists(tree_.path(claim_of(node)));
        if (holder)
            co_return refuse_host("a newer machine has taken the name " + node +
                                  ": stop the old one, or empty its data directory and rename it");
    }
    if (is_marked) {
        co_await tree_.make_parent("sidecars");
        // Fails with the name's claim if the name is taken.
        also.emplace_back(create_for_servers(tree_.path(sidecar_of(node)), listed.key));
    }
    if (is_disposable && !is_back) {
        const auto ended = co_await end_drains(tree_, node);
        also.insert(also.end(), ended.begin(), ended.end());
    }
    co_return co_await enter(host, std::move(listed), std::move(also));
}

coord::Task<Admissions::Admitted>
Admissions::enter(const Applicant& host, AdmittedHost listed, std::vector<coord::Op> also) {
    if (!host.known) {
        listed.until_ms = tree_.clock_ms() + in_ms(certificate_lasts);
        const auto entered = co_await tree_.enter(listed, std::move(also));
        if (entered.failed()) co_return refuse_host(entered.why());
        co_return listed;
    }
    if (host.known->host.node != listed.host.node)
        co_return refuse_host("this host has been admitted under the name " +
                              host.known->host.node);
    if (also.empty()) co_return listed;  // certify() writes the rest.
    const auto made = co_await tree_.client.multi(std::move(also));
    if (!made || made->first_error() != coord::Errc::ok) co_return refuse_host(no_answer);
    co_return listed;
}

coord::Task<Admissions::Admitted> Admissions::admit_invited(Applicant& host) {
    const auto& [request, from, key, known, is_genuine] = host;
    const auto hash = hash_of(request.secret);
    const auto where = tree_.path("invitations/" + hash);
    const auto found = co_await tree_.client.get_data(where);
    if (!found && found.error() != coord::Errc::no_node) co_return refuse_host(no_answer);
    host.is_genuine = found.has_value();
    auto invitation = found ? decode_invitation(found->data) : Invitation();
    if (invitation.until_ms < tree_.clock_ms())
        co_return refuse_host(
            "this token has expired or was revoked: 'roster invite' prints a new one");
    const bool asks_again = invitation.key == key || (known && invitation.hosts > 1);
    if (!asks_again && invitation.used >= invitation.hosts)
        co_return co_await refuse_used(invitation);
    if (!is_certifiable(request.node)) co_return refuse_host(not_certifiable);
    if (invitation.role == HostRole::server && request.member == 0)
        co_return refuse_host("the request lacks the server's id");
    if (asks_again && (!known || known->host.role > invitation.role))
        co_return refuse_host(not_admitted);
    auto listed = host.as(invitation.role);
    if (asks_again) co_return co_await enter(host, std::move(listed), std::vector<coord::Op>());
    if (known && known->host.role >= invitation.role) {
        co_return refuse_host(fmt::format(
            "an earlier 'roster join' of this host has taken the name {0}: repeat it with the same "
            "token, or run 'roster members revoke {0}' on a server, and then 'roster invite' for a "
            "new token",
            known->host.node));
    }
    if (++invitation.used == invitation.hosts) invitation.key = key;
    invitation.is_in_files = invitation.is_in_files || request.is_from_file;
    // The capital letter keeps it apart from the names of host tokens.
    if (invitation.is_disposable) listed.token = "I" + invitation_id(hash);
    std::vector<coord::Op> use{coord::SetDataOp{where, encode(invitation), found->stat.version}};
    auto entered = Admitted();
    if (known)
        entered = co_await enter(host, std::move(listed), std::move(use));
    else
        entered =
            co_await enter_invited(host, std::move(listed), std::move(use), found->stat.czxid);
    if (std::holds_alternative<AdmittedHost>(entered)) co_return entered;
    // Another server may have used the invitation meanwhile. The host should then try again.
    const auto now = co_await tree_.client.exists(where);
    if (now && now->version != found->stat.version) co_return defer_host(many_join);
    co_return entered;
}

coord::Task<JoinAnswer> Admissions::certify(const JoinRequest& request, AdmittedHost listed) {
    const auto now = tree_.clock_ms();
    auto certificate = issue(tree_.credentials.authority, request.certificate, listed.host, now);
    assert(certificate);
    listed.until_ms = now + in_ms(certificate_lasts);
    // The host may fail to save this answer. So it has followed only when it asks again, and says so.
    const auto authority = key_of(tree_.credentials.authority.certificate);
    if (request.saved_authority.empty() || request.saved_authority == authority)
        listed.authority = authority;
    // Another server may have answered in the meantime, with a certificate of the next authority.
    const auto noted = co_await tree_.client.set_data(
        tree_.path("keys/" + listed.key), listed.encode(), listed.version);
    if (noted.error() == coord::Errc::no_node) co_return refuse_host(not_admitted);
    if (!noted) co_return defer_host(no_answer);
    JoinAnswer answer;
    answer.role = listed.host.role;
    answer.certificate = std::move(*certificate);
    answer.authority = tree_.credentials.authority.certificate;
    answer.address = listed.host.addresses.front();
    answer.servers = tree_.credentials.servers;
    answer.standbys = tree_.credentials.standbys;
    answer.is_disposable = !listed.token.empty();
    co_return answer;
}

}  // namespace agent::authority
