#include "agent/cluster/authority/joining.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/within.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/certificate_client.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/former_core.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/own_address.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <memory>
#include <utility>

namespace agent::authority {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds servers_asked_for{25};  // `roster join` waits for 35 s.

}  // namespace

Joining::Joining(const ThisHost& host, const std::optional<Credentials>& credentials)
    : host_(host), credentials_(credentials) {}

// Returns the same key for each attempt to join: an invitation is valid for one key. The file may
// have come with an image, so a line before the key says which machine has made it.
std::string Joining::key_to_join() const {
    const auto file = host_.data_dir / "join.key";
    std::string machine;
    std::ifstream("/etc/machine-id") >> machine;
    const auto maker = "made by " + hash_of(host_.node + " " + machine) + "\n";
    std::ifstream in(file, std::ios::binary);
    std::string key{std::istreambuf_iterator<char>(in), {}};
    if (key.starts_with(maker)) return key.substr(maker.size());
    if (key.starts_with("-")) return key;  // of release 0.5.0
    key = make_private_key();
    coord::replace_file(file, maker + key);
    return key;
}

std::string Joining::id() const { return requested_key(make_request(key_to_join())).value(); }

// The cluster is named after its first authority, which an old token may have.
bool Joining::is_member(const JoinToken& token) const {
    if (!credentials_) return false;
    if (!token.terms.empty()) return false;  // It names no cluster.
    const auto name = credentials_->authority_name();
    return key_of(credentials_->authority.certificate).starts_with(token.authority) ||
           token.authority.starts_with(name.substr(name.find('-') + 1));
}

// Only the servers can tell for a host token. They admit a key that they know again.
coord::Task<bool> Joining::is_of_own_cluster(JoinToken token) {
    const auto server = host_.client.server();
    if (credentials_ && credentials_->role == HostRole::server) {
        const auto secret = read_secret(host_.cluster.secret_file).value;
        co_return secret.has_value() && signer_of(*secret) == token.authority;
    }
    if (!credentials_ || server.empty()) co_return false;
    JoinRequest request{{}, host_.node, make_request(credentials_->key)};
    request.terms = token.terms;
    request.saved_authority = key_of(credentials_->authority.certificate);
    const Proofs proofs{token.secret};
    const auto port = net::format(net::HostPort{server, client_tls_port});
    const auto answer =
        co_await request_certificate(host_.io, port, request.saved_authority, request, proofs);
    co_return answer.refusal.empty();
}

// A cluster that does not answer has not turned this host away. An old token may name a server that
// is gone, so the known ones are asked too.
coord::Task<bool> Joining::is_turned_away(JoinToken token) {
    for (const auto& known : credentials_->servers) {
        const auto server = net::format(net::HostPort{known, client_tls_port});
        if (std::ranges::count(servers_of(token), server) == 0) token.address += "," + server;
    }
    token.authority = key_of(credentials_->authority.certificate);
    JoinRequest request{{}, host_.node, make_request(credentials_->key)};
    request.saved_authority = token.authority;
    Attempt attempt{std::move(token), credentials_->address, {}};
    auto asking = ask_servers(std::move(attempt), std::move(request));
    const auto answer =
        co_await net::within(host_.io, servers_asked_for, "join", std::move(asking));
    co_return answer && !answer->refusal.empty() && !answer->waits;
}

coord::Task<ClusterAnswer> Joining::join(std::string text, bool discard) {
    const auto token = parse_token(text);
    if (!token && parse_token(text.substr(text.find('.') + 1)))  // See sites::SiteToken.
        co_return refuse("this token links two sites, so use it with 'roster sites join': 'roster "
                         "invite' prints a token for a host");
    if (!token)
        co_return refuse(
            "the token is incomplete: copy everything that 'roster invite' has printed");
    if (!token->terms.empty()) {
        const bool is_own = co_await is_of_own_cluster(*token);
        if (is_own) co_return ClusterAnswer();
    }
    // A host that was revoked, or off for too long, gets no session, and joins again.
    if (is_member(*token)) {
        const auto synced = co_await net::within(
            host_.io, std::chrono::seconds(3), "join", host_.client.sync(std::string(nodes_root)));
        const bool is_connected = host_.client.state() == coord::SessionState::connected;
        if (is_connected && token->role > credentials_->role) {
            Attempt attempt{*token, own_entry(host_.network, host_.cluster, host_.node), {}};
            attempt.is_promotion = true;
            co_return co_await join_alone(std::move(attempt));
        }
        if ((synced && *synced) || !co_await is_turned_away(*token)) co_return ClusterAnswer();
    }
    if (host_.has_core) {
        if (auto duty = co_await find_duty(); !duty.empty()) co_return refuse(std::move(duty));
    }
    if (host_.has_core && !discard) {
        const auto loss = co_await find_own_loss();
        if (!loss.empty())
            co_return refuse(loss + ": 'roster join --discard' sets this data aside, in " +
                             (host_.data_dir / "coord.replaced").string());
    }
    Attempt attempt{*token, own_entry(host_.network, host_.cluster, host_.node), {}};
    co_return co_await join_alone(std::move(attempt));
}

coord::Task<ClusterAnswer> Joining::join_from_file(JoinToken token) {
    Attempt attempt{std::move(token), own_entry(host_.network, host_.cluster, host_.node), {}};
    attempt.is_from_file = true;
    co_return co_await join_alone(std::move(attempt));
}

coord::Task<ClusterAnswer> Joining::join_by_secret(std::string secret,
                                                   std::string own,
                                                   std::vector<std::string> servers,
                                                   Refusals& refusals) {
    Attempt attempt{{HostRole::server, {}, {}, {}},
                    std::move(own),
                    std::move(secret),
                    std::move(servers),
                    &refusals};
    attempt.is_promotion = credentials_ && credentials_->role == HostRole::agent;
    if (credentials_) attempt.token.authority = key_of(credentials_->authority.certificate);
    co_return co_await join_alone(std::move(attempt));
}

// An operator may join while AutoJoin tries.
coord::Task<ClusterAnswer> Joining::join_alone(Attempt attempt) {
    const auto own = std::make_shared<coord::Awaited<bool>>(host_.io);
    if (const auto earlier = std::exchange(last_attempt_, own)) co_await earlier->wait();
    auto answer = refuse("this host is already joining");
    if (!has_joined_) answer = co_await refuse_if_thrown(join_with(std::move(attempt)));
    has_joined_ = has_joined_ || answer.restarts;
    own->set(true);
    co_return answer;
}

// Returns the servers of the token, and then those of cluster.servers.
coord::Task<std::vector<std::string>> Joining::list_servers(Attempt attempt) {
    std::vector<std::string> servers;
    std::vector<std::string> names;
    for (const auto& server : servers_of(attempt.token)) {
        const auto place = net::parse_host_port(server).value_or(net::HostPort());
        if (place.port == client_tls_port && !net::is_ip_address(place.host))
            names.push_back(place.host);
        else
            servers.push_back(server);
    }
    std::ranges::remove_copy(host_.cluster.servers, std::back_inserter(names), attempt.own);
    const auto named = co_await find_join_ports(host_.io, std::move(names));
    for (const auto& server : named)
        if (std::ranges::count(servers, server) == 0) servers.push_back(server);
    co_return servers;
}

// Returns the first certificate, or else the refusal that says most.
coord::Task<JoinAnswer> Joining::ask_servers(Attempt attempt, JoinRequest request) {
    const auto& token = attempt.token;
    auto servers = attempt.servers;
    if (attempt.shared_secret.empty()) servers = co_await list_servers(attempt);
    const bool is_host_token = !token.terms.empty();
    const auto proofs =
        is_host_token ? Proofs{token.secret, token.authority} : Proofs{attempt.shared_secret};
    const auto authority = is_host_token ? std::string() : token.authority;
    auto first = defer_host(is_host_token ? "this token names no server: set cluster.servers"
                                          : "cluster.servers has no other server");
    for (const auto& server : servers) {
        auto answer = co_await request_certificate(host_.io, server, authority, request, proofs);
        if (answer.refusal.empty()) co_return answer;
        if (attempt.refusals != nullptr) attempt.refusals->emplace_back(server, answer);
        if (server == servers.front() || (first.waits && !answer.waits)) first = std::move(answer);
    }
    co_return first;
}

// Returns why this host cannot use the certificate that it has got; empty: it can.
std::string Joining::find_fault(const JoinAnswer& answer, const Attempt& attempt) const {
    const std::chrono::milliseconds ahead(host_.clock_ms() - issued_ms(answer.certificate));
    if (ahead < certificate_begins || ahead > certificate_lasts) {
        return fmt::format("this host's clock is {} hours {} the cluster's: set it, and join "
                           "again with the same token",
                           std::chrono::abs(ahead) / std::chrono::hours(1),
                           ahead.count() < 0 ? "behind" : "ahead of");
    }
    // A server that was removed has the ports itself until it restarts. A FirstServer has one.
    const bool has_ports = credentials_ && credentials_->role == HostRole::server &&
                           credentials_->address == answer.address;
    if (answer.role == HostRole::agent || has_ports) return {};
    const auto& cluster = host_.cluster;
    const bool is_first = !attempt.own.empty() && attempt.own == cluster.servers.front();
    return !host_.has_core && (is_first || cluster.voters > 0)
               ? find_port_fault(host_.network, answer.address, {peer_tls_port})
               : find_port_fault(host_.network, answer.address);
}

coord::Task<ClusterAnswer> Joining::join_with(Attempt attempt) {
    const auto& token = attempt.token;
    // The cluster would list it as a server from its answer on.
    const auto& place = attempt.own.empty() && credentials_ ? credentials_->address : attempt.own;
    if (auto why = attempt.is_promotion ? find_port_fault(host_.network, place) : ""; !why.empty())
        co_return refuse(std::move(why));
    const auto key = attempt.is_promotion ? credentials_->key : key_to_join();
    // The core's data after the restart.
    const auto next_core = host_.data_dir / "coord.new";
    if (!std::exchange(has_next_core_, true)) fs::remove_all(next_core);
    fs::create_directories(next_core / "raft");
    JoinRequest request{token.terms.empty() ? token.secret : "", host_.node, make_request(key)};
    request.terms = token.terms;
    request.is_from_file = attempt.is_from_file;
    if (token.role == HostRole::agent) {
        request.is_sidecar = host_.cluster.sidecar;
    } else {
        request.member = host_.member_id(next_core);
        request.address = attempt.own;
        request.servers = host_.cluster.servers;
    }
    const auto answer = co_await ask_servers(attempt, std::move(request));
    if (!answer.refusal.empty())
        co_return ClusterAnswer{.refusal = answer.refusal, .waits = answer.waits};
    const bool is_good = is_key_of(answer.certificate, key) && !key_of(answer.authority).empty() &&
                         (!token.terms.empty() || attempt.is_promotion ||
                          key_of(answer.authority).starts_with(token.authority));
    if (!is_good) co_return refuse("the cluster has sent a certificate that is not for this host");
    if (auto why = find_fault(answer, attempt); !why.empty()) co_return refuse(std::move(why));
    Credentials fresh{answer.role,
                      answer.address,
                      answer.servers,
                      answer.certificate,
                      key,
                      {answer.authority, {}},
                      true,
                      answer.standbys,
                      answer.is_disposable,
                      attempt.is_promotion};
    save_credentials(host_.data_dir / "authority", fresh);
    fs::remove(host_.data_dir / "join.key");
    host_.restart("it joins the cluster " + fresh.authority_name());
    co_return ClusterAnswer{.restarts = true};
}

// Returns why this host cannot leave its cluster, even with `discard`; empty: it can.
coord::Task<std::string> Joining::find_duty() {
    if (credentials_ && credentials_->role == HostRole::agent) co_return std::string();
    // A removed server can still read its old data, but cannot reach a leader.
    const auto synced = co_await host_.client.sync(std::string(nodes_root));
    if (!synced) co_return std::string();
    const auto hosts = co_await host_.client.get_children(std::string(nodes_root));
    if (!hosts) co_return std::string();
    const auto others = co_await find_other_nodes(host_.client, host_.data_dir, hosts->names);
    if (!others.has_hosts) co_return std::string();
    std::string text =
        "this host has a cluster with other hosts. To let the host that printed this token join "
        "this cluster, run 'roster invite' here and 'roster join' there. To move this host, ";
    co_return text + (credentials_ && credentials_->servers.size() > 1
                          ? fmt::format("first run 'roster servers remove {0}' and 'roster members "
                                        "revoke {0}' on another server",
                                        host_.node)
                          : "let the other hosts join the new cluster first");
}

coord::Task<std::string> Joining::find_own_loss() {
    const bool is_connected = host_.client.state() == coord::SessionState::connected;
    // An agent has no data of its own.
    if (credentials_ && !is_connected && credentials_->role == HostRole::agent)
        co_return std::string();
    if (credentials_ && is_connected) {
        const auto admitted = co_await host_.client.get_children(
            authority_path(credentials_->authority_name()) + "/names");
        if (admitted && admitted->names.size() > 1) co_return has_other_hosts;
    }
    co_return co_await find_loss(host_.client, host_.data_dir);
}

}  // namespace agent::authority
